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

/// Measures how long the writes to one disk have been stalled, from counters that the caller polls.
#[derive(Debug, Default)]
pub(crate) struct StallDetector {
    /// The number of completed writes when the stall was first seen, and the time of that poll.
    still: Option<(u64, Instant)>,
    /// Deadline for the next poll. If it is missed, the process is assumed to have been suspended.
    next_look: Option<Instant>,
    /// Writes were pending at the last two polls, and none completed in between.
    has_not_advanced: bool,
}

impl StallDetector {
    /// How long writes have been pending (`waits`) while the count `done` has stood still. Restarts from zero if this process was suspended,
    /// because that says nothing about the disk.
    pub(crate) fn listen(
        &mut self,
        (done, waits): (u64, bool),
        now: Instant,
        next_look_in: Duration,
    ) -> Duration {
        let was_late = self.next_look.is_some_and(|by| now > by);
        self.next_look = now.checked_add(2 * next_look_in);
        let since = match self.still {
            Some((known, since)) if known == done && !was_late => since,
            _ => now,
        };
        self.has_not_advanced = waits && self.still.is_some_and(|(known, _)| known == done);
        self.still = waits.then_some((done, since));
        if waits { now.saturating_duration_since(since) } else { Duration::ZERO }
    }

    /// Whether writes were pending at the last two polls, and none completed in between.
    pub(crate) fn has_not_advanced(&self) -> bool {
        self.has_not_advanced
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP: Duration = Duration::from_millis(250);

    fn write(write_progress: &Arc<WriteProgress>) -> Done {
        write_progress.follow(Box::new(|_| {}))
    }

    #[test]
    fn log_is_stalled_while_writes_are_pending_and_none_completes() {
        let (write_progress, mut ear) = (Arc::<WriteProgress>::default(), StallDetector::default());
        let start = Instant::now();
        let (first, second) = (write(&write_progress), write(&write_progress));
        assert_eq!(ear.listen(write_progress.write_counts(), start, STEP), Duration::ZERO);
        assert_eq!(ear.listen(write_progress.write_counts(), start + STEP, STEP), STEP);
        first(Ok(()));
        assert_eq!(
            ear.listen(write_progress.write_counts(), start + 2 * STEP, STEP),
            Duration::ZERO,
            "a write completed"
        );
        assert_eq!(ear.listen(write_progress.write_counts(), start + 3 * STEP, STEP), STEP);
        second(Ok(()));
        assert_eq!(
            ear.listen(write_progress.write_counts(), start + 4 * STEP, STEP),
            Duration::ZERO,
            "no write is pending"
        );
        let _third = write(&write_progress);
        assert_eq!(
            ear.listen(write_progress.write_counts(), start + 5 * STEP, STEP),
            Duration::ZERO,
            "the write has just started"
        );
    }

    #[test]
    fn process_suspension_is_not_counted_as_a_disk_stall() {
        let (write_progress, mut ear) = (Arc::<WriteProgress>::default(), StallDetector::default());
        let start = Instant::now();
        let _waiting = write(&write_progress);
        assert_eq!(ear.listen(write_progress.write_counts(), start, STEP), Duration::ZERO);
        let woken = start + 40 * STEP;
        assert_eq!(ear.listen(write_progress.write_counts(), woken, STEP), Duration::ZERO);
        assert_eq!(ear.listen(write_progress.write_counts(), woken + STEP, STEP), STEP);
    }
}
