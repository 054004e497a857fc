//! Measures how long a value has stayed the same.

use std::time::Duration;

use tokio::time::Instant;

/// A polled value and the time at which it was first seen.
#[derive(Debug, Default)]
pub(crate) struct StabilityTimer<T>(Option<(T, Instant)>);

impl<T: PartialEq> StabilityTimer<T> {
    /// Records an observation and returns how long `value` has been observed without a change.
    pub(super) fn look(&mut self, value: T, now: Instant) -> Duration {
        self.0.take_if(|(known, _)| *known != value);
        now.saturating_duration_since(self.0.get_or_insert((value, now)).1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_restarts_the_timer() {
        let (start, mut value) = (Instant::now(), StabilityTimer::default());
        let seen = [(3, 0), (3, 5), (1, 6), (3, 7), (3, 9)]
            .map(|(size, at)| value.look(size, start + Duration::from_secs(at)).as_secs());
        assert_eq!(seen, [0, 5, 0, 0, 2]);
    }
}
