//! The state of a running raft member.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use openraft::metrics::RaftServerMetrics;
use parking_lot::Mutex as SyncMutex;
use storage::Log;
use store::MemberId;
use tokio::sync::watch;

use crate::consensus::backoff::Backoff;
use crate::consensus::candidacy::Candidacy;
use crate::consensus::departure::Departure;
use crate::consensus::failover::Failover;
use crate::consensus::group_commit::GroupCommit;
use crate::consensus::leadership::{LeaderTenure, Leadership};
use crate::consensus::peer_progress::PeerProgress;
use crate::consensus::placements::Placements;
use crate::consensus::service::ServiceState;
use crate::consensus::suspension::SuspensionDetector;
use crate::log::snapshot_trigger::SnapshotTrigger;
use crate::log::{LogReader, WriteProgress};
use crate::model::stop_reason::StopReason;
use crate::model::types::TypeConfig;
use crate::model::waits::OperatorWaits;
use crate::peer::snapshot_space::SnapshotSpace;
use crate::peer::{InstallLock, LinkPool, LocalMember};
use crate::state_machine::Raft;

/// State shared by all parts of a running member.
pub(crate) struct Shared {
    pub(crate) raft: Raft,
    /// The vote, the leader and the membership.
    pub(crate) role: watch::Receiver<RaftServerMetrics<TypeConfig>>,
    pub(crate) group_commit: GroupCommit,
    pub(crate) local: Arc<LocalMember>,
    pub(crate) pool: Arc<LinkPool>,
    pub(crate) log: Log,
    pub(crate) log_reader: LogReader,
    /// Progress of the log's writes. Reading it never blocks on the disk.
    pub(crate) write_progress: Arc<WriteProgress>,
    pub(crate) peer_progress: PeerProgress,
    pub(crate) placements: Arc<Placements>,
    pub(crate) backoff: Arc<Backoff>,
    pub(crate) service: ServiceState,
    /// Number of times that a stalled log disk triggered a leadership transfer.
    pub(crate) stalls: AtomicU64,
    pub(crate) leadership: watch::Sender<Leadership>,
    /// The last term in which this member started a leadership transfer; 0 if none.
    pub(crate) stall_until_transfer: AtomicU64,
    pub(crate) failover: Failover,
    pub(crate) candidacy: Candidacy,
    /// The value of [`Self::alone_since`] when a read last caught up with all acknowledged writes; 0 if none has.
    pub(crate) caught_up_alone: AtomicU64,
    pub(crate) snapshot_trigger: Arc<SnapshotTrigger>,
    pub(crate) install_lock: InstallLock,
    pub(crate) snapshot_space: SnapshotSpace,
    pub(crate) departure: Departure,
    /// Since when this member leads.
    pub(crate) leading: SyncMutex<LeaderTenure>,
    pub(crate) suspension: SyncMutex<SuspensionDetector>,
    pub(crate) request_timeout: Duration,
    pub(crate) election_timeout: Duration,
    /// Where a condition that needs an operator is reported.
    pub(crate) waits: OperatorWaits,
    /// A shutdown was requested, so a stop of raft is not fatal.
    pub(crate) stopping: AtomicBool,
}

impl Shared {
    /// Handles a stop of raft. Unless it was requested, the stop is fatal: openraft cannot resume.
    pub(crate) fn stopped(&self, reason: StopReason) {
        self.local.machine.waiters.give_up();
        let is_meant = self.stopping.load(Ordering::Acquire)
            || self.local.expects_removal.load(Ordering::Acquire);
        if !is_meant {
            self.local.hooks.fatal(reason);
        }
    }
}

impl Shared {
    /// See [`crate::Node::last_contact`].
    pub(crate) fn last_contact(&self, id: MemberId) -> Option<Duration> {
        let leadership = *self.leadership.borrow();
        let heard = self.local.last_heard(id.0);
        if id.0 == self.local.member {
            None
        } else if leadership.is_self {
            heard.or_else(|| self.leads_since().map(|since| since.elapsed()))
        } else if leadership.leader == Some(id) {
            Some(self.local.silence())
        } else {
            let is_news = |heard: &Duration| *heard < 2 * self.election_timeout;
            heard.filter(is_news).or_else(|| self.local.unanswered(id.0))
        }
    }
}

#[cfg(test)]
impl Shared {
    /// Suppresses the fatal hook for any later stop of raft.
    pub(crate) fn stop_being_fatal(&self) {
        self.stopping.store(true, Ordering::Release);
    }
}
