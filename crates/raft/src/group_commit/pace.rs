//! When a group of proposals is complete.
//!
//! Whoever has just been answered is expected to write again. So a fixed set of clients waits for each other and
//! never for the clock, and writes that come at a rate of their own leave once in [`HOLD_MAX`].

use std::time::Duration;

use tokio::time::Instant;

/// Nothing is held for longer than this after the last group has left, but for the steps of the timer.
const HOLD_MAX: Duration = Duration::from_millis(2);

/// Fewer writers than these wait for nobody.
const WRITERS_MIN: usize = 3;

/// So many writers go in two halves: one is answered while the other is on the disk.
const CROWD_MIN: usize = 32;

pub(super) struct Pace {
    deadline: Instant,
    /// The most proposals that were under way at once since the last group left.
    writers: usize,
}

impl Pace {
    pub fn new(now: Instant) -> Self {
        Self { deadline: now, writers: 0 }
    }

    /// From then on nothing is held.
    pub fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Whether the proposals that are held leave now; if so, the next group begins. Outside of a crowd, an
    /// urgent group waits for the round before it only.
    pub fn releases(&mut self, held: usize, in_raft: usize, is_urgent: bool, now: Instant) -> bool {
        self.writers = self.writers.max(held + in_raft);
        let expected = match self.writers {
            ..WRITERS_MIN => 1,
            CROWD_MIN.. => self.writers / 2,
            _ if is_urgent && in_raft == 0 => 1,
            writers => writers.min(CROWD_MIN / 2),
        };
        let is_complete = held >= expected || now >= self.deadline;
        if is_complete {
            *self = Self { deadline: now + HOLD_MAX, writers: held + in_raft };
        }
        is_complete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After a group of that many.
    fn after(writers: usize) -> (Pace, Instant) {
        let now = Instant::now();
        let mut pace = Pace::new(now);
        assert!(pace.releases(writers, 0, false, now));
        (pace, now)
    }

    /// How many have to come while the clock stands still.
    fn next_group(writers: usize, in_raft: usize, is_urgent: bool) -> Option<usize> {
        let (mut pace, now) = after(writers);
        (1..1000).find(|held| pace.releases(*held, in_raft, is_urgent, now))
    }

    #[test]
    fn one_or_two_clients_wait_for_nobody() {
        assert_eq!(
            [next_group(1, 0, false), next_group(1, 1, false), next_group(2, 0, false)],
            [Some(1); 3]
        );
    }

    #[test]
    fn a_few_clients_wait_for_each_other_and_many_for_half() {
        assert_eq!(
            [6, 20, 100].map(|writers| next_group(writers, 0, false)),
            [6, 16, 50].map(Some)
        );
        assert_eq!(next_group(100, 50, false), Some(50));
    }

    #[test]
    fn an_urgent_group_waits_only_while_raft_works() {
        assert_eq!([next_group(6, 0, true), next_group(6, 6, true)], [Some(1), Some(16)]);
    }

    #[test]
    fn clients_that_do_not_come_back_are_waited_for_once() {
        let (mut pace, now) = after(100);
        assert!(!pace.releases(1, 0, false, now + HOLD_MAX / 2));
        assert!(pace.releases(1, 0, false, now + HOLD_MAX));
        assert!(pace.releases(1, 0, false, now + HOLD_MAX));
    }

    #[test]
    fn a_round_that_never_ends_holds_nobody_beyond_the_deadline() {
        let (mut pace, _) = after(100);
        assert!(pace.releases(1, 100, false, pace.deadline()));
    }
}
