//! Notices that the machine was suspended. The monotonic clock stands still meanwhile, so a leader would believe that
//! its lease still runs, although the others have long elected a successor.

use std::time::{Duration, SystemTime};

use tokio::time::Instant;

/// The two clocks may drift apart by this much between two readings. Well below the margin of the leader's lease.
const DRIFT_MAX: Duration = Duration::from_millis(20);

/// Compares the monotonic clock with the wall clock, which the kernel or the hypervisor advances on resume. A wall
/// clock that is set forward looks the same, and one that is set back may hide a suspension. Either costs one round of
/// heartbeats.
#[derive(Debug, Default)]
pub(crate) struct SuspensionDetector {
    last_reading: Option<(Instant, SystemTime)>,
    noticed_at: Option<Instant>,
}

impl SuspensionDetector {
    /// Returns when a suspension was last noticed. The first reading counts as one, because it has nothing to compare.
    pub(crate) fn check(&mut self, now: Instant, wall_clock: SystemTime) -> Instant {
        let is_continuous =
            self.last_reading.replace((now, wall_clock)).is_some_and(|(then, wall_then)| {
                let expected = wall_then + now.duration_since(then);
                wall_clock.duration_since(expected).unwrap_or_else(|behind| behind.duration())
                    <= DRIFT_MAX
            });
        if !is_continuous {
            self.noticed_at = Some(now);
        }
        *self.noticed_at.get_or_insert(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_of_the_wall_clock_in_either_direction_counts_as_a_suspension() {
        let (start, mut detector) = (Instant::now(), SuspensionDetector::default());
        let mut check = |monotonic_ms, wall_ms| {
            let wall_clock = SystemTime::UNIX_EPOCH + Duration::from_millis(wall_ms);
            (detector.check(start + Duration::from_millis(monotonic_ms), wall_clock) - start)
                .as_millis()
        };
        assert_eq!(check(0, 5000), 0);
        assert_eq!(check(1000, 6001), 0);
        assert_eq!(check(1100, 9000), 1100);
        assert_eq!(check(1200, 9100), 1100);
        assert_eq!(check(1300, 0), 1300, "the wall clock is set back");
        assert_eq!(check(1400, 99), 1300);
    }
}
