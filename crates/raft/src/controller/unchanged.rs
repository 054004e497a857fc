//! For how long something has been as it is.

use std::time::{Duration, Instant};

/// A value that is looked at again and again.
#[derive(Debug, Default)]
pub(crate) struct Unchanged<T>(Option<(T, Instant)>);

impl<T: PartialEq> Unchanged<T> {
    /// Time since the first of the looks in a row that found `value`.
    pub(super) fn look(&mut self, value: T, now: Instant) -> Duration {
        self.0.take_if(|(known, _)| *known != value);
        now.saturating_duration_since(self.0.get_or_insert((value, now)).1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_begins_the_time_anew() {
        let (start, mut value) = (Instant::now(), Unchanged::default());
        let seen = [(3, 0), (3, 5), (1, 6), (3, 7), (3, 9)]
            .map(|(size, at)| value.look(size, start + Duration::from_secs(at)).as_secs());
        assert_eq!(seen, [0, 5, 0, 0, 2]);
    }
}
