//! The model's simulated clock, which advances only on request.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::random::Random;

/// The default `update-status-hook-interval`.
pub(crate) const UPDATE_STATUS_EVERY: Duration = Duration::from_secs(300);
/// Maximum jitter of an interval, in percent, so that units do not run in lockstep.
const SPREAD: u64 = 20;

/// Simulated time since the model was created.
#[derive(Debug)]
pub(crate) struct Clock {
    now: Duration,
    update_status_every: Duration,
    /// A separate generator, so that the hook order does not depend on how many intervals have passed.
    random: Random,
}

impl Clock {
    pub(crate) fn new(seed: u64, update_status_every: Duration) -> Self {
        Self { now: Duration::ZERO, update_status_every, random: Random::new(seed) }
    }

    pub(crate) fn now(&self) -> Duration {
        self.now
    }

    pub(crate) fn pass(&mut self, time: Duration) {
        self.now += time;
    }

    /// Draws how long a hook takes.
    pub(crate) fn hook_time(&mut self, range: &RangeInclusive<Duration>) -> Duration {
        let per_cent = u32::try_from(self.random.next() % 101).expect("at most 100");
        *range.start() + (*range.end() - *range.start()) * per_cent / 100
    }

    /// The time of a unit's next update-status, for an interval that starts now.
    pub(crate) fn next_update_status(&mut self) -> Duration {
        let per_cent = 100 - SPREAD + self.random.next() % (2 * SPREAD + 1);
        let per_cent = u32::try_from(per_cent).expect("at most 120");
        self.now + self.update_status_every * per_cent / 100
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_is_five_minutes_give_or_take_one() {
        let mut clock = Clock::new(7, UPDATE_STATUS_EVERY);
        clock.pass(Duration::from_secs(1000));
        let ends: Vec<u64> = (0..100).map(|_| clock.next_update_status().as_secs()).collect();
        assert!(ends.iter().all(|end| (1240..=1360).contains(end)), "{ends:?}");
        assert!(ends.iter().any(|end| *end < 1270) && ends.iter().any(|end| *end > 1330));
    }
}
