//! What the log has been given to write and what it has reported done: whether its disk answers,
//! and how far what is decided runs ahead.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use storage::Done;
use tokio::sync::watch;

/// Counters that the log's adapter keeps with relaxed additions; reading them takes no lock and
/// never waits for the disk.
#[derive(Debug, Default)]
pub(crate) struct Pulse {
    handed: AtomicU64,
    done: AtomicU64,
    committed: AtomicU64,
    /// The newest write of the vote. Votes are rare, so this one may take a lock.
    pub(crate) vote_write: watch::Sender<VoteWrite>,
}

/// A write of this member's vote to the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct VoteWrite {
    /// How long the write and its fsync took; `None` while they are in progress.
    pub(crate) took: Option<Duration>,
    /// The vote is for a candidate, not for a leader that has already won.
    pub(crate) is_for_candidate: bool,
}

impl Pulse {
    /// Counts a write that is handed to the log now, and its end when the log reports it.
    pub(super) fn follow(self: &Arc<Self>, done: Done) -> Done {
        self.handed.fetch_add(1, Relaxed);
        let pulse = self.clone();
        Box::new(move |result| {
            pulse.done.fetch_add(1, Relaxed);
            done(result);
        })
    }

    /// Entries up to here are committed and on their way to the state machine.
    pub(super) fn committed_up_to(&self, index: u64) {
        self.committed.fetch_max(index, Relaxed);
    }

    /// The last index that was committed as far as this process knows.
    pub(crate) fn committed(&self) -> u64 {
        self.committed.load(Relaxed)
    }

    /// Writes the log has reported done, and whether others are under way.
    fn beats(&self) -> (u64, bool) {
        // Read in this order, a write that ends meanwhile cannot make it seem that none waits.
        let done = self.done.load(Relaxed);
        (done, self.handed.load(Relaxed) > done)
    }
}

/// Looks at a [`Pulse`] again and again and says for how long it has stood still.
#[derive(Debug, Default)]
pub(crate) struct Stethoscope {
    /// What was done at the look since which nothing more was, and when that look was.
    still: Option<(u64, Instant)>,
    /// By when it is looked at again, unless the process stands still.
    next_look: Option<Instant>,
}

impl Stethoscope {
    /// For how long writes have waited without any of them being done. A process that itself stood
    /// still learns nothing from that and begins anew.
    pub(crate) fn listen(
        &mut self,
        pulse: &Pulse,
        now: Instant,
        next_look_in: Duration,
    ) -> Duration {
        let (done, waits) = pulse.beats();
        let was_late = self.next_look.is_some_and(|by| now > by);
        self.next_look = now.checked_add(2 * next_look_in);
        let since = match self.still {
            Some((known, since)) if known == done && !was_late => since,
            _ => now,
        };
        self.still = waits.then_some((done, since));
        if waits { now.saturating_duration_since(since) } else { Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP: Duration = Duration::from_millis(250);

    fn write(pulse: &Arc<Pulse>) -> Done {
        pulse.follow(Box::new(|_| {}))
    }

    #[test]
    fn a_log_stands_still_while_writes_wait_and_none_is_done() {
        let (pulse, mut ear) = (Arc::<Pulse>::default(), Stethoscope::default());
        let start = Instant::now();
        let (first, second) = (write(&pulse), write(&pulse));
        assert_eq!(ear.listen(&pulse, start, STEP), Duration::ZERO);
        assert_eq!(ear.listen(&pulse, start + STEP, STEP), STEP);
        first(Ok(()));
        assert_eq!(ear.listen(&pulse, start + 2 * STEP, STEP), Duration::ZERO, "one was done");
        assert_eq!(ear.listen(&pulse, start + 3 * STEP, STEP), STEP);
        second(Ok(()));
        assert_eq!(ear.listen(&pulse, start + 4 * STEP, STEP), Duration::ZERO, "nothing waits");
        let _third = write(&pulse);
        assert_eq!(ear.listen(&pulse, start + 5 * STEP, STEP), Duration::ZERO, "it has just begun");
    }

    #[test]
    fn a_process_that_stood_still_does_not_blame_the_disk() {
        let (pulse, mut ear) = (Arc::<Pulse>::default(), Stethoscope::default());
        let start = Instant::now();
        let _waiting = write(&pulse);
        assert_eq!(ear.listen(&pulse, start, STEP), Duration::ZERO);
        let woken = start + 40 * STEP;
        assert_eq!(ear.listen(&pulse, woken, STEP), Duration::ZERO);
        assert_eq!(ear.listen(&pulse, woken + STEP, STEP), STEP);
    }
}
