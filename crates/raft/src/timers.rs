//! How long the membership controller waits for what.

use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// A newcomer that nothing has been heard of for this long is given up: until then nobody else can
/// join, move, leave or be removed. It means no contact, not no progress.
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
    /// `dead_after` is the silence after which a standby may take a member's place. Every timer, that one
    /// included, is multiplied by `scale`, which is above zero; those that have to outlast real work
    /// stop at a floor.
    pub fn new(dead_after: Duration, scale: f64) -> Self {
        Self { dead_after, scale }
    }

    /// Any other duration of the controller, multiplied by the scale.
    pub fn scaled(&self, duration: Duration) -> Duration {
        Duration::try_from_secs_f64(duration.as_secs_f64() * self.scale).unwrap_or(duration)
    }

    /// Silence after which a standby may take a member's place.
    pub fn dead_after(&self) -> Duration {
        self.scaled(self.dead_after)
    }

    /// Between two looks of the leader.
    pub(crate) fn tick(&self) -> Duration {
        self.scaled(SECOND).max(SECOND / 4)
    }

    /// Silence that is enough for a member that the platform does not list.
    pub(crate) fn gone_after(&self) -> Duration {
        self.scaled(30 * SECOND).max(SECOND)
    }

    /// How long nothing must have changed before the leader removes somebody unasked.
    pub(crate) fn steady_after(&self) -> Duration {
        self.scaled(30 * SECOND).max(SECOND)
    }

    /// Between two claims of a standby.
    pub(crate) fn standby_pause(&self) -> Duration {
        self.scaled(10 * SECOND).max(SECOND / 2)
    }

    /// Silence after which a newcomer is taken out again.
    pub(crate) fn newcomer_silence(&self) -> Duration {
        self.scaled(LEARNER_SILENCE_MAX).max(10 * SECOND)
    }

    /// The same for a learner that answers and gets no further.
    pub(crate) fn learner_stall(&self) -> Duration {
        self.scaled(300 * SECOND).max(20 * SECOND)
    }

    /// How long a leader's disk is slow before it hands over.
    pub(crate) fn slow_after(&self) -> Duration {
        self.scaled(10 * SECOND).max(3 * SECOND)
    }

    /// How long after a slow sync a member does not take over from a slow leader.
    pub(crate) fn slow_remembered(&self) -> Duration {
        self.scaled(60 * SECOND).max(10 * SECOND)
    }

    /// Between two writes of what is known of the peers.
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
        assert_eq!(quick.newcomer_silence(), 10 * SECOND);
        assert_eq!(Timers::new(SECOND, f64::NAN).dead_after(), SECOND);
    }
}
