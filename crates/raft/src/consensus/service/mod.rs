//! Whether this member and its peers can serve their clients, as the rest of the process reads it.
//!
//! The guard publishes the judge's verdicts here. The judge writes nothing, and a disk that hangs shows only once
//! something is written to it, so a health check also calls the functions in [`checks`].

mod checks;
mod peers;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use parking_lot::Mutex;
use tokio::sync::watch;
use transport::shedding::Shedding;

use self::checks::Checks;
pub(crate) use self::checks::commit_when_asked;
pub(crate) use self::peers::PeerReports;
use crate::consensus::{Shared, sampler};
use crate::model::condition::thresholds::Thresholds;
use crate::model::condition::verdict::Verdict;
use crate::model::condition::{Condition, LogSpeed};

/// What a member knows of its own and its peers' ability to serve.
pub(crate) struct ServiceState {
    pub(crate) limits: Thresholds,
    /// The judge's latest verdict.
    pub(super) verdict: Mutex<Verdict>,
    pub(crate) peers: Arc<PeerReports>,
    pub(crate) shedding: watch::Sender<Shedding>,
    /// How often this member has begun to shed its clients.
    pub(crate) times_shed: AtomicU64,
    pub(crate) checks: Arc<Checks>,
}

impl ServiceState {
    pub(crate) fn new(limits: Thresholds) -> Self {
        Self {
            limits,
            verdict: Mutex::default(),
            peers: Arc::new(PeerReports::new(limits.silent_after)),
            shedding: watch::Sender::default(),
            times_shed: AtomicU64::new(0),
            checks: Arc::default(),
        }
    }

    pub(crate) fn log_speed(&self) -> LogSpeed {
        self.verdict.lock().log_speed
    }
}

impl Shared {
    /// This member's condition. Never waits for a disk.
    pub(crate) fn condition(&self) -> Condition {
        let judged = self.service.verdict.lock().condition;
        // The sampler of an idle single member sleeps, while another program may fill or free the disk.
        let is_disk_full = !self.has_disk_space();
        Condition { is_disk_full, serves: judged.serves && !is_disk_full, ..judged }
    }

    /// Whether the raft log and the database can grow.
    pub(crate) fn has_disk_space(&self) -> bool {
        sampler::has_disk_space(&self.log, &self.local)
    }

    /// A peer's recent report; `None` if the peer is silent or its release reports no condition.
    pub(crate) fn peer_condition(&self, peer: u64) -> Option<Condition> {
        self.service.peers.condition(peer)
    }

    /// Whether a peer has recently reported that it is impaired.
    pub(crate) fn is_peer_impaired(&self, peer: u64) -> bool {
        self.peer_condition(peer).is_some_and(Condition::is_impaired)
    }
}
