//! Counts submitted and completed log writes, to detect a stalled disk, and tracks the commit index.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use storage::Done;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// Counters that the log store updates with relaxed atomics. Reading them takes no lock and never blocks on the
/// disk.
#[derive(Debug, Default)]
pub(crate) struct WriteProgress {
    handed: AtomicU64,
    done: AtomicU64,
    committed: AtomicU64,
    appended_bytes: AtomicU64,
    unsynced_bytes: AtomicU64,
    /// Wakes the task that watches the disks, which sleeps while a single member is idle.
    pub(crate) submitted: Notify,
    /// The newest write of the vote. Votes are rare, so this one may take a lock.
    pub(crate) vote_write: watch::Sender<VoteWrite>,
}

/// A write of this member's vote to the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct VoteWrite {
    /// `None` until this process writes a vote.
    pub(crate) began: Option<Instant>,
    /// How long the write and its fsync took; `None` while they are in progress.
    pub(crate) took: Option<Duration>,
    /// The vote is for a candidate, not for a leader that has already won.
    pub(crate) is_for_candidate: bool,
}

impl WriteProgress {
    /// Counts a submitted write, and wraps its callback to count its completion.
    pub(super) fn follow(self: &Arc<Self>, done: Done) -> Done {
        self.handed.fetch_add(1, Relaxed);
        self.submitted.notify_one();
        let write_progress = self.clone();
        Box::new(move |result| {
            write_progress.done.fetch_add(1, Relaxed);
            done(result);
        })
    }

    /// Like [`Self::follow`], for an append of entries that stay in memory until it completes.
    pub(super) fn follow_append(self: &Arc<Self>, bytes: u64, done: Done) -> Done {
        self.unsynced_bytes.fetch_add(bytes, Relaxed);
        let write_progress = self.clone();
        self.follow(Box::new(move |result| {
            write_progress.unsynced_bytes.fetch_sub(bytes, Relaxed);
            done(result);
        }))
    }

    /// The size of the entries that were appended and are not yet on disk.
    pub(crate) fn unsynced_bytes(&self) -> u64 {
        self.unsynced_bytes.load(Relaxed)
    }

    /// Counts the size of entries that are about to be appended.
    pub(super) fn count_appended(&self, bytes: u64) {
        self.appended_bytes.fetch_add(bytes, Relaxed);
    }

    /// The size of all entries that this process has appended.
    pub(crate) fn appended_bytes(&self) -> u64 {
        self.appended_bytes.load(Relaxed)
    }

    /// Records that entries up to `index` are committed and queued for the state machine.
    pub(crate) fn committed_up_to(&self, index: u64) {
        self.committed.fetch_max(index, Relaxed);
    }

    /// The last index that was committed as far as this process knows.
    pub(crate) fn committed(&self) -> u64 {
        self.committed.load(Relaxed)
    }

    /// The number of writes that were submitted so far.
    pub(crate) fn submitted_count(&self) -> u64 {
        self.handed.load(Relaxed)
    }

    /// The number of completed writes, and whether any are pending.
    pub(crate) fn write_counts(&self) -> (u64, bool) {
        // Read in this order, so that a concurrent completion cannot hide a pending write.
        let done = self.done.load(Relaxed);
        (done, self.handed.load(Relaxed) > done)
    }
}
