//! The timeouts and intervals of the membership controller.

use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// A joining member is removed after this long without contact; lack of progress does not count. Until then no
/// other member can join, move, leave or be removed.
pub(crate) const LEARNER_SILENCE_MAX: Duration = Duration::from_secs(30);

/// The controller's timers. Heartbeats and elections are not among them: they have etcd's flags.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Timers {
    dead_after: Duration,
    scale: f64,
}

impl Default for Timers {
    fn default() -> Self {
        Self::new(Duration::from_secs(5 * 60), 1.0)
    }
}

impl Timers {
    /// `dead_after` is the time without contact after which a standby may replace a member. Every timer, including
    /// that one, is multiplied by `scale`, which must be positive. Timers that must outlast real work have a
    /// minimum.
    pub fn new(dead_after: Duration, scale: f64) -> Self {
        Self { dead_after, scale }
    }

    /// Any other duration of the controller, multiplied by the scale.
    pub fn scaled(&self, duration: Duration) -> Duration {
        Duration::try_from_secs_f64(duration.as_secs_f64() * self.scale).unwrap_or(duration)
    }

    /// Time without contact after which a standby may replace a member.
    pub fn dead_after(&self) -> Duration {
        self.scaled(self.dead_after)
    }

    /// Interval between the leader's checks.
    pub(crate) fn tick(&self) -> Duration {
        self.scaled(SECOND).max(SECOND / 4)
    }

    /// Time without contact after which a member that the platform does not list counts as dead.
    pub(crate) fn gone_after(&self) -> Duration {
        self.scaled(30 * SECOND).max(SECOND)
    }

    /// How long the cluster must be stable before the leader removes a member on its own initiative.
    pub(crate) fn steady_after(&self) -> Duration {
        self.scaled(30 * SECOND).max(SECOND)
    }

    /// Interval between a standby's join requests.
    pub(crate) fn standby_pause(&self) -> Duration {
        self.scaled(10 * SECOND).max(SECOND / 2)
    }

    /// Time without contact after which a joining member is removed.
    pub(crate) fn joining_member_silence(&self) -> Duration {
        self.scaled(LEARNER_SILENCE_MAX).max(10 * SECOND)
    }

    /// Time after which a learner that responds but makes no progress is removed.
    pub(crate) fn learner_stall(&self) -> Duration {
        self.scaled(300 * SECOND).max(20 * SECOND)
    }

    /// Interval between writes of the known peer information to disk.
    pub(crate) fn note_pause(&self) -> Duration {
        self.scaled(10 * SECOND).max(SECOND)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scale_shortens_timers_down_to_their_floors() {
        let quick = Timers::new(60 * SECOND, 0.25);
        assert_eq!((quick.dead_after(), quick.learner_stall()), (15 * SECOND, 75 * SECOND));
        assert_eq!(quick.joining_member_silence(), 10 * SECOND);
        assert_eq!(Timers::new(SECOND, f64::NAN).dead_after(), SECOND);
    }
}
