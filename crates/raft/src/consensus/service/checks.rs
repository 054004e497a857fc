//! The checks that write, because nothing else shows that a write would succeed. They judge nothing themselves: they
//! give the disks work, and wait for the work to end or for the judge's verdict.
//!
//! Anyone who reaches a port can ask for a health check, so all callers share at most one entry and one database sync
//! in each [`RESULT_KEPT`]. Only the check before a removal always asks for a sync.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::AlarmRequest;
use parking_lot::Mutex;
use store::{Command, Op};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use transport::shedding::Shedding;

use crate::consensus::Shared;
use crate::consensus::sampler::log_disk;
use crate::model::condition::Condition;

/// How long a successful check stands for later callers.
const RESULT_KEPT: Duration = Duration::from_secs(1);

/// How long an entry may take to commit. The same as etcdctl's timeout for a command.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause after an entry that did not commit.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The first and the longest pause between two looks at the disks' progress.
const DISK_POLL_FIRST: Duration = Duration::from_millis(1);
const DISK_POLL_MAX: Duration = Duration::from_millis(100);

/// The state that the callers of the checks share.
#[derive(Default)]
pub(crate) struct Checks {
    asked: Notify,
    /// The outcome of the latest entry, and when it was known. Each waiting caller holds a receiver.
    committed: watch::Sender<Option<(Instant, Result<(), Error>)>>,
    /// When a check last asked the database to sync.
    synced_at: Mutex<Option<Instant>>,
    /// Signals each successful database sync that any check has asked for.
    synced: watch::Sender<()>,
}

/// Commits an entry whenever callers of [`Shared::check_commit`] wait. A task of its own, so that a caller that
/// disconnects cannot cause more entries. Runs until the node stops.
pub(crate) async fn commit_when_asked<F>(checks: Arc<Checks>, commit: impl Fn(Duration) -> F)
where
    F: Future<Output = Result<(), Error>>,
{
    loop {
        checks.asked.notified().await;
        if checks.committed.receiver_count() == 0 || checks.has_just_committed() {
            continue;
        }
        let outcome = commit(COMMIT_TIMEOUT).await;
        let has_failed = outcome.is_err();
        checks.committed.send_replace(Some((Instant::now(), outcome)));
        if has_failed {
            sleep(RETRY_PAUSE).await;
        }
    }
}

impl Checks {
    fn has_just_committed(&self) -> bool {
        matches!(*self.committed.borrow(), Some((at, Ok(()))) if at.elapsed() < RESULT_KEPT)
    }
}

impl Shared {
    /// See [`crate::Node::check_commit`].
    pub(crate) async fn check_commit(&self) -> Result<(), Error> {
        if self.service.verdict.lock().do_stalled_logs_block_commits {
            return Err(Error::Timeout);
        }
        let checks = &self.service.checks;
        let mut committed = checks.committed.subscribe();
        if checks.has_just_committed() {
            return Ok(());
        }
        checks.asked.notify_one();
        let Ok(Ok(())) = timeout(COMMIT_TIMEOUT, committed.changed()).await else {
            return Err(Error::Timeout);
        };
        let latest = committed.borrow().clone();
        latest.map_or(Err(Error::Timeout), |(_, outcome)| outcome)
    }

    /// Proposes a command that every release knows and that changes nothing: a request for the list of alarms.
    pub(crate) async fn commit_empty_entry(&self, limit: Duration) -> Result<(), Error> {
        let id = self.local.machine.waiters.next_id();
        let command = Command::new(id, Op::Alarm(AlarmRequest::default()));
        let outcome = timeout(limit, self.propose(command)).await;
        outcome.unwrap_or(Err(Error::Timeout)).map(drop)
    }

    /// See [`crate::Node::check_disks`].
    pub(crate) async fn check_disks(&self) -> Condition {
        self.wait_for_disks(|| self.sync_database_if_due()).await
    }

    /// Returns the condition once both disks have made progress, or this member is impaired. Unless it is impaired
    /// already, calls `begin_sync`, which returns whether it has asked the database to sync.
    async fn wait_for_disks(&self, begin_sync: impl FnOnce() -> bool) -> Condition {
        let backend = &self.local.machine.backend;
        let log_before = log_disk(&self.log, &self.write_progress);
        let database_writes_before = backend.writer_progress().completed;
        let is_syncing = !self.condition().is_impaired() && begin_sync();
        let deadline = Instant::now() + self.disk_check_max();
        let mut pause = DISK_POLL_FIRST;
        loop {
            let log = log_disk(&self.log, &self.write_progress);
            let log_works = !log.is_busy || log.progress > log_before.progress;
            let database = backend.writer_progress();
            let database_is_idle = !is_syncing && !database.is_busy;
            let database_works = database_is_idle || database.completed > database_writes_before;
            let condition = self.condition();
            if (log_works && database_works)
                || condition.is_impaired()
                || Instant::now() >= deadline
            {
                return condition;
            }
            sleep(pause).await;
            pause = DISK_POLL_MAX.min(2 * pause);
        }
    }

    /// The condition for a leader that is about to remove a voter. Takes at most [`Self::disk_check_max`].
    pub(crate) async fn check_before_removal(&self) -> Condition {
        let deadline = Instant::now() + self.disk_check_max();
        // The first sync that completes is enough, even a health check's that is ahead in the queue: two in a row
        // would outlast the deadline on a disk that is merely slow.
        let mut synced = self.service.checks.synced.subscribe();
        let begin_sync = || {
            self.sync_database();
            true
        };
        let mut condition = self.wait_for_disks(begin_sync).await;
        if condition.is_impaired() {
            return condition;
        }
        // Any completed write counts as progress, even a commit to the page cache of a disk whose syncs hang.
        let has_synced = matches!(timeout_at(deadline, synced.changed()).await, Ok(Ok(())));
        // A slow member stops lagging once it has shed its clients, but it is no spare until it serves them again.
        let is_shedding = *self.service.shedding.borrow() != Shedding::Off;
        if is_shedding || !has_synced {
            condition.is_lagging = true;
        }
        condition
    }

    /// The longest time that [`Self::check_disks`] takes: enough for the judge to find a stall.
    pub(crate) fn disk_check_max(&self) -> Duration {
        self.service.limits.disk_check_max()
    }

    /// Asks the database to sync. Returns false instead if a recent check has done that.
    fn sync_database_if_due(&self) -> bool {
        let mut synced_at = self.service.checks.synced_at.lock();
        if synced_at.is_some_and(|at| at.elapsed() < RESULT_KEPT) {
            return false;
        }
        *synced_at = Some(Instant::now());
        self.sync_database();
        true
    }

    /// Makes the database commit and sync now. A commit alone may only reach the page cache.
    fn sync_database(&self) {
        let synced = self.service.checks.synced.clone();
        self.local.machine.backend.flush(Box::new(move |outcome| {
            // A database that fails stops the member by itself.
            if outcome.is_ok() {
                synced.send_replace(());
            }
        }));
        self.write_progress.submitted.notify_one();
    }
}
