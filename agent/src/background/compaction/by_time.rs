//! `--auto-compaction-mode=periodic`: history of a fixed length of time is kept.
//!
//! As in etcd, the revision is sampled ten times per interval (the retention, capped at one hour). Once per
//! interval, history is compacted to the revision of one retention ago. Every member samples, so a new
//! leader continues where the previous one stopped.

use std::collections::VecDeque;

const HOUR_MS: u64 = 3_600_000;

/// Revision samples per compaction interval, as in etcd.
const SAMPLES_PER_INTERVAL: u64 = 10;

/// Decides from samples of the revision; it has no clock of its own.
#[derive(Debug)]
pub struct Periodic {
    retention_ms: u64,
    /// Time and revision, oldest first; bounded because samples older than the retention go.
    samples: VecDeque<(u64, i64)>,
    /// When a compaction last succeeded.
    compacted_ms: Option<u64>,
}

impl Periodic {
    /// Keeps `retention_ms` of history; at least a millisecond.
    pub fn new(retention_ms: u64) -> Self {
        Self { retention_ms: retention_ms.max(1), samples: VecDeque::new(), compacted_ms: None }
    }

    /// Time between two compactions: the retention, at most an hour.
    fn interval_ms(&self) -> u64 {
        self.retention_ms.min(HOUR_MS)
    }

    /// Time between two samples.
    pub fn sample_every_ms(&self) -> u64 {
        (self.interval_ms() / SAMPLES_PER_INTERVAL).max(1)
    }

    /// Takes a sample and returns the revision to compact to, if a compaction is due and would make
    /// progress. Keeps returning a target on every sample until [`Self::compacted`] is called.
    pub fn sample(&mut self, now_ms: u64, current: i64, compacted: i64) -> Option<i64> {
        self.samples.push_back((now_ms, current));
        let (at, target) = self.expired(now_ms)?;
        while self.samples.front().is_some_and(|(older, _)| *older < at) {
            self.samples.pop_front();
        }
        let is_early = self.compacted_ms.is_some_and(|done| now_ms < done + self.interval_ms());
        if is_early || target <= compacted.max(0) {
            return None;
        }
        Some(target)
    }

    /// Time and revision of the newest sample that the retention no longer covers.
    pub fn expired(&self, now_ms: u64) -> Option<(u64, i64)> {
        self.samples.iter().take_while(|(at, _)| at + self.retention_ms <= now_ms).last().copied()
    }

    /// Records a successful compaction; the next one is due after one interval.
    pub fn compacted(&mut self, now_ms: u64) {
        self.compacted_ms = Some(now_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60_000;

    /// A simulated member with a manual clock.
    struct Simulation {
        periodic: Periodic,
        now_ms: u64,
        compacted: i64,
        /// Minute and target of every compaction.
        done: Vec<(u64, i64)>,
    }

    impl Simulation {
        fn new(retention_ms: u64) -> Self {
            Self { periodic: Periodic::new(retention_ms), now_ms: 0, compacted: -1, done: vec![] }
        }

        /// Lets minutes pass with the revision that belongs to each.
        fn pass(&mut self, minutes: u64, leads: bool, revision: impl Fn(u64) -> i64) {
            let end = self.now_ms + minutes * MINUTE_MS;
            while self.now_ms < end {
                let minute = self.now_ms / MINUTE_MS;
                let target = self.periodic.sample(self.now_ms, revision(minute), self.compacted);
                if let Some(target) = target
                    && leads
                {
                    self.periodic.compacted(self.now_ms);
                    self.compacted = target;
                    self.done.push((minute, target));
                }
                self.now_ms += self.periodic.sample_every_ms();
            }
        }
    }

    /// One revision a minute.
    fn busy(minute: u64) -> i64 {
        minute as i64
    }

    #[test]
    fn ten_minute_retention_compacts_every_ten_minutes() {
        let mut world = Simulation::new(10 * MINUTE_MS);
        world.pass(40, true, busy);
        assert_eq!(world.done, [(11, 1), (21, 11), (31, 21)]);
    }

    #[test]
    fn a_long_retention_is_compacted_every_hour() {
        let hour = 60;
        let mut world = Simulation::new(5 * HOUR_MS);
        world.pass(9 * hour, true, |minute| busy(minute) + 1);
        let expected: Vec<_> = (0..4).map(|n| ((5 + n) * hour, (n * hour) as i64 + 1)).collect();
        assert_eq!(world.done, expected);
    }

    /// Regression: a new leader waited for a whole retention, so a cluster whose leader changed more often
    /// than that never compacted.
    #[test]
    fn new_leader_compacts_from_samples_taken_as_a_follower() {
        let mut world = Simulation::new(10 * MINUTE_MS);
        world.pass(30, false, busy);
        assert_eq!(world.done, []);
        world.pass(2, true, busy);
        assert_eq!(world.done, [(30, 20)]);
    }

    #[test]
    fn failed_compaction_is_retried_at_the_next_sample() {
        let mut periodic = Periodic::new(10 * MINUTE_MS);
        let step = periodic.sample_every_ms();
        assert_eq!(step, MINUTE_MS);
        for now in 0..10 {
            assert_eq!(periodic.sample(now * step, 5, -1), None);
        }
        assert_eq!(periodic.sample(10 * step, 5, -1), Some(5));
        assert_eq!(periodic.sample(11 * step, 5, -1), Some(5), "the first attempt failed");
        periodic.compacted(11 * step);
        assert_eq!(periodic.sample(12 * step, 6, -1), None);
    }

    #[test]
    fn after_an_idle_period_compaction_waits_only_for_the_retention() {
        let mut world = Simulation::new(10 * MINUTE_MS);
        world.pass(60, true, |_| 7);
        assert_eq!(world.done, [(10, 7)], "there is nothing new to compact");
        world.pass(30, true, |minute| if minute < 63 { 7 } else { 8 });
        assert_eq!(world.done[1..], [(73, 8)]);
    }

    #[test]
    fn number_of_samples_is_bounded() {
        let mut periodic = Periodic::new(HOUR_MS);
        for now in 0..10_000 {
            periodic.sample(now * periodic.sample_every_ms(), now as i64, -1);
        }
        assert!(periodic.samples.len() <= SAMPLES_PER_INTERVAL as usize + 1);
    }

    #[test]
    fn shortest_retention_has_a_nonzero_interval() {
        assert_eq!(Periodic::new(0).sample_every_ms(), 1);
    }
}
