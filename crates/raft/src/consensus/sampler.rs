//! Gathers the judge's samples, and runs the probes that its verdicts ask for. Nothing here waits for a disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use futures::future::BoxFuture;
use health::VoterSet;
use openraft::metrics::RaftServerMetrics;
use storage::Log;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::consensus::backoff::Backoff;
use crate::consensus::group_commit::Backlog;
use crate::consensus::leadership::Leadership;
use crate::consensus::placements::Placements;
use crate::consensus::service::PeerReports;
use crate::log::WriteProgress;
use crate::model::condition::sample::{Disk, Sample};
use crate::model::condition::thresholds::{SAMPLE_PAUSE, Thresholds};
use crate::model::observers::Observers;
use crate::model::participation::Action;
use crate::model::types::TypeConfig;
use crate::peer::LocalMember;
use crate::state_machine::voting_status::VotingStatus;

/// How often a probe looks whether the raft log has synced its entry.
const SYNC_POLL: Duration = Duration::from_millis(20);

/// The sources of a sample.
pub(crate) struct Sampler {
    pub(crate) local: Arc<LocalMember>,
    pub(crate) log: Log,
    pub(crate) write_progress: Arc<WriteProgress>,
    pub(crate) longest_sync: Arc<LongestSync>,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) role: watch::Receiver<RaftServerMetrics<TypeConfig>>,
    pub(crate) reports: Arc<PeerReports>,
    pub(crate) backlog: Arc<Backlog>,
    pub(crate) placements: Arc<Placements>,
    pub(crate) backoff: Arc<Backoff>,
    pub(crate) request_timeout: Duration,
    pub(crate) limits: Thresholds,
}

/// The longest fsync of the raft log since the last sample, in microseconds plus one; 0 if there was none.
#[derive(Debug, Default)]
pub(crate) struct LongestSync(AtomicU64);

impl LongestSync {
    /// Observes the log's fsyncs, and keeps calling any existing observer.
    pub(crate) fn observe(observers: &mut Observers) -> Arc<Self> {
        let longest = Arc::<Self>::default();
        let (own, other) = (longest.clone(), observers.log_synced.take());
        observers.log_synced = Some(Arc::new(move |took| {
            own.0.fetch_max(took.as_micros() as u64 + 1, Ordering::Relaxed);
            if let Some(other) = &other {
                other(took);
            }
        }));
        longest
    }

    fn take(&self) -> Option<Duration> {
        self.0.swap(0, Ordering::Relaxed).checked_sub(1).map(Duration::from_micros)
    }
}

impl Sampler {
    /// `probe` and `reach` are the outcomes of the measurements that have ended since the previous sample.
    pub(super) fn sample(&self, probe: Option<bool>, reach: Option<bool>) -> Sample {
        let (local, own) = (&self.local, self.local.member);
        let leadership = *self.leadership.borrow();
        let membership = self.role.borrow().membership_config.clone();
        let (placement, applied_membership) = (&self.placements.own, &local.machine.membership);
        let status = VotingStatus::of(own, &membership, &applied_membership.read());
        let is_changing_members = applied_membership.read().operation.is_some();
        let other_voters = membership.voter_ids().filter(|id| *id != own);
        let waiters = &local.machine.waiters;
        let writes = waiters.in_flight();
        let deadline = if writes > 0 { waiters.earliest_deadline() } else { None };
        let (_, last) = self.log.state();
        Sample {
            own,
            leader: leadership.leader.map(|leader| leader.0),
            is_leader: leadership.is_self,
            voters: VoterSet::joint(membership.get_joint_config().iter().cloned()),
            has_clients: status.wanting(placement.role).serves_all()
                && local.may(Action::AcceptClients),
            may_write: local.may(Action::ServeKeys) && local.may(Action::Propose),
            priority: placement.priority(),
            backoff: self.backoff.left(),
            is_changing_members,
            log: log_disk(&self.log, &self.write_progress),
            database: self.database_disk(),
            longest_sync: self.longest_sync.take(),
            is_disk_full: !has_disk_space(&self.log, local),
            last_index: last.map_or(0, |position| position.index),
            committed: self.write_progress.committed(),
            applied: local.machine.applied_index().unwrap_or_default(),
            appended_bytes: self.write_progress.appended_bytes(),
            writes,
            write_bytes: waiters.bytes_in_flight(),
            oldest_write: deadline.map(|deadline| deadline - self.request_timeout),
            backlog_since: *self.backlog.lock(),
            probe,
            reach,
            peers: other_voters.map(|id| self.reports.peer(id, local)).collect(),
        }
    }

    /// Returns when the sample after `previous` is due. A single member that `serves` and is idle sleeps until its next
    /// write.
    pub(super) async fn pause(&self, previous: &Sample, serves: bool) {
        sleep(SAMPLE_PAUSE).await;
        let is_alone = self.role.borrow().membership_config.nodes().count() == 1;
        let (log, database) = (log_disk(&self.log, &self.write_progress), self.database_disk());
        let is_unchanged = log == previous.log && database == previous.database;
        if is_alone && serves && is_unchanged && !log.is_busy && !database.is_busy {
            // All further work, also that of the database, begins with a write to the raft log.
            self.write_progress.submitted.notified().await;
        }
    }

    /// Whether `commit` succeeds, and its entry reaches this member's own disk, in time. A follower applies an entry
    /// before its own fsync, but only until the leader's window of unacknowledged appends is full.
    pub(super) fn probe<'a>(
        &'a self,
        commit: impl Future<Output = Result<(), Error>> + Send + 'a,
    ) -> BoxFuture<'a, bool> {
        let synced = async {
            commit.await?;
            let submitted = self.write_progress.submitted_count();
            while self.write_progress.write_counts().0 < submitted {
                sleep(SYNC_POLL).await;
            }
            Ok::<(), Error>(())
        };
        let limit = self.limits.prompt_write;
        let began = Instant::now();
        // A process that was suspended finds the entry committed, however long that took.
        Box::pin(
            async move { timeout(limit, synced).await == Ok(Ok(())) && began.elapsed() <= limit },
        )
    }

    fn database_disk(&self) -> Disk {
        let writer = self.local.machine.backend.writer_progress();
        Disk { progress: writer.steps, is_busy: writer.is_busy, step_bytes: writer.step_bytes }
    }
}

/// The raft log's writer. One write can need several fsyncs, and each of them counts as progress.
pub(super) fn log_disk(log: &Log, write_progress: &WriteProgress) -> Disk {
    let (completed, is_busy) = write_progress.write_counts();
    Disk { progress: completed + log.sync_count(), is_busy, step_bytes: 0 }
}

/// Whether the raft log and the database can grow.
pub(super) fn has_disk_space(log: &Log, local: &LocalMember) -> bool {
    log.has_room() && local.machine.backend.health() == storage::Health::Good
}
