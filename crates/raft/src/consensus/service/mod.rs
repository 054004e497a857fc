//! Whether this member and its peers can serve their clients, as the rest of the process reads it.
//!
//! The guard publishes the judge's verdicts here. The judge writes nothing, and a disk that hangs shows only once
//! something is written to it, so a health check also calls the functions in [`checks`].

mod checks;
mod headroom;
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
use self::headroom::LogEnd;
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

    pub(crate) fn do_writes_wait(&self) -> bool {
        self.verdict.lock().do_writes_wait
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

    /// The bytes of entries that this member's disks can store; see [`headroom`].
    pub(crate) fn headroom_bytes(&self) -> u64 {
        let database_bytes = self.local.machine.backend.headroom_bytes();
        headroom::entry_bytes(self.log.headroom_bytes(), database_bytes)
    }

    /// Whether `member` has the headroom for this member's raft log and `further_bytes` of entries.
    pub(crate) fn has_headroom(&self, member: u64, further_bytes: u64) -> bool {
        if member == self.local.member {
            return further_bytes <= self.headroom_bytes();
        }
        let appended_bytes = self.write_progress.appended_bytes() + further_bytes;
        self.service.peers.headroom_covers(member, appended_bytes)
    }

    /// Where this member's raft log ends now.
    pub(crate) fn log_end(&self) -> LogEnd {
        let appended_bytes = self.write_progress.appended_bytes();
        let (_, last) = self.log.state();
        LogEnd { index: last.map_or(0, |position| position.index), appended_bytes }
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
