//! When a group of proposals is complete.
//!
//! A client that has just received a response is expected to write again. A fixed set of clients therefore waits
//! for its own members and never for the timer, while writes that arrive independently are released once per
//! [`HOLD_MAX`]. That pays only while rounds are quick. If the network or the disk makes them slow, the clients in
//! flight cannot return in time, and several groups are kept in flight instead.

use std::time::Duration;

use tokio::time::Instant;

/// The longest delay after the previous group was released, apart from timer granularity.
const HOLD_MAX: Duration = Duration::from_millis(2);

/// With fewer writers than this, proposals are never delayed.
const WRITERS_MIN: usize = 3;

/// With this many writers, groups are half their number: one half gets its responses while the other is written.
const MANY_WRITERS_MIN: usize = 32;

/// While rounds are slow, a group is the number of writers divided by this.
const SLOW_ROUND_GROUPS: usize = 8;

/// The time from submitting a group to applying it, which includes the round trip and the fsync. It follows the
/// quickest recent rounds, so that a burst or one slow fsync does not look like distance.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RoundTime(Option<Duration>);

impl RoundTime {
    /// Each slower round raises the estimate by this much.
    const RISE: Duration = Duration::from_micros(2);

    pub fn measured(&mut self, took: Duration) {
        self.0 = Some(self.0.map_or(took, |known| took.min(known + Self::RISE)));
    }

    fn is_slow(self) -> bool {
        self.0 >= Some(HOLD_MAX)
    }
}

pub(super) struct GroupPacer {
    pub round: RoundTime,
    deadline: Instant,
    /// The peak number of in-flight proposals since the last group was released.
    writers: usize,
}

impl GroupPacer {
    pub fn new(now: Instant) -> Self {
        Self { round: RoundTime::default(), deadline: now, writers: 0 }
    }

    /// The time at which held proposals are released in any case.
    pub fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Whether to release the held proposals now; if so, the next group begins. With fewer than [`MANY_WRITERS_MIN`]
    /// writers, an urgent group waits only for the previous round.
    pub fn releases(&mut self, held: usize, in_raft: usize, is_urgent: bool, now: Instant) -> bool {
        self.writers = self.writers.max(held + in_raft);
        let expected = match self.writers {
            ..WRITERS_MIN => 1,
            writers if self.round.is_slow() => writers / SLOW_ROUND_GROUPS,
            MANY_WRITERS_MIN.. => self.writers / 2,
            _ if is_urgent && in_raft == 0 => 1,
            writers => writers.min(MANY_WRITERS_MIN / 2),
        };
        let is_complete = held >= expected || now >= self.deadline;
        if is_complete {
            (self.deadline, self.writers) = (now + HOLD_MAX, held + in_raft);
        }
        is_complete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The state after releasing a group of `writers` proposals.
    fn after(writers: usize) -> (GroupPacer, Instant) {
        let now = Instant::now();
        let mut pace = GroupPacer::new(now);
        assert!(pace.releases(writers, 0, false, now));
        (pace, now)
    }

    /// How many proposals must arrive to release the next group before its deadline.
    fn next_group(writers: usize, in_raft: usize, is_urgent: bool) -> Option<usize> {
        let (mut pace, now) = after(writers);
        (1..1000).find(|held| pace.releases(*held, in_raft, is_urgent, now))
    }

    #[test]
    fn one_or_two_clients_are_not_delayed() {
        assert_eq!(
            [next_group(1, 0, false), next_group(1, 1, false), next_group(2, 0, false)],
            [Some(1); 3]
        );
    }

    #[test]
    fn few_clients_wait_for_all_and_many_wait_for_half() {
        assert_eq!(
            [6, 20, 100].map(|writers| next_group(writers, 0, false)),
            [6, 16, 50].map(Some)
        );
        assert_eq!(next_group(100, 50, false), Some(50));
    }

    #[test]
    fn slow_rounds_delay_only_many_writers_and_only_for_a_small_group() {
        let group = |writers| {
            let (mut pace, now) = after(writers);
            pace.round.measured(HOLD_MAX);
            (1..1000).find(|held| pace.releases(*held, writers - held, false, now))
        };
        assert_eq!([6, 15, 100].map(group), [1, 1, 12].map(Some));
    }

    #[test]
    fn rounds_count_as_slow_after_many_slow_ones_and_as_quick_after_one_quick_one() {
        let mut round = RoundTime::default();
        let is_slow_after = |(count, ms)| {
            (0..count).for_each(|_| round.measured(Duration::from_millis(ms)));
            round.is_slow()
        };
        let rounds = [(1, 1), (400, 30), (100, 30), (1, 1)];
        assert_eq!(rounds.map(is_slow_after), [false, false, true, false]);
    }

    #[test]
    fn urgent_group_waits_only_while_raft_is_busy() {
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
    fn unfinished_round_delays_no_proposal_beyond_the_deadline() {
        let (mut pace, _) = after(100);
        assert!(pace.releases(1, 100, false, pace.deadline()));
    }
}
