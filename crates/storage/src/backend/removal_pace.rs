//! How many deletions may wait for the writer.
//!
//! New rows queue behind deletions, and nothing is applied while the queue is full. Deleting a row takes microseconds
//! if its pages are cached and a millisecond or more if they are not, so the limit follows the measured time.
//! Under a heavy write load it also follows the new rows, or the database would grow faster than compaction frees it.

use std::time::Duration;

use host::Instant;

/// The time that the writer should need for the waiting deletions.
const WORK: Duration = Duration::from_millis(50);
const ROWS_MIN: usize = 32;
/// A quarter of the writer's queue.
const ROWS_MAX: usize = 10_000;
/// With this many other rows waiting, twice as many deletions may wait, up to `HEAVY_LOAD_FACTOR` times [`WORK`].
const HEAVY_LOAD_ROWS: usize = 500;
const HEAVY_LOAD_FACTOR: usize = 8;
/// An older measurement says nothing: a compaction begins with its oldest rows, which are the least likely to be cached.
const VALID_FOR: Duration = Duration::from_secs(30);

/// The limit, and when it was measured.
#[derive(Default)]
pub(super) struct RemovalPace(Option<(usize, Instant)>);

impl RemovalPace {
    /// The limit while `other_rows` wait for the writer.
    pub fn rows_beside(&self, other_rows: usize, now: Instant) -> usize {
        let rows = self.rows(now);
        if other_rows < HEAVY_LOAD_ROWS {
            return rows;
        }
        (2 * other_rows).clamp(rows, HEAVY_LOAD_FACTOR * rows).min(ROWS_MAX)
    }

    fn rows(&self, now: Instant) -> usize {
        self.0.filter(|(_, at)| now < *at + VALID_FOR).map_or(ROWS_MIN, |(rows, _)| rows)
    }

    /// Records that the writer has deleted `rows` in `took`. The limit at most doubles.
    pub fn measured(&mut self, rows: usize, took: Duration, now: Instant) {
        let fitting = (rows as u128 * WORK.as_nanos()).checked_div(took.as_nanos());
        let fitting = fitting.and_then(|rows| usize::try_from(rows).ok()).unwrap_or(ROWS_MAX);
        self.0 = Some((fitting.min(2 * self.rows(now)).clamp(ROWS_MIN, ROWS_MAX), now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_rises_slowly_falls_at_once_and_is_forgotten() {
        let (mut pace, now) = (RemovalPace::default(), Instant::now());
        let mut after = |micros_per_row| {
            let rows = pace.rows(now);
            pace.measured(rows, Duration::from_micros(micros_per_row) * rows as u32, now);
            pace.rows(now)
        };
        assert_eq!([10; 9].map(&mut after), [64, 128, 256, 512, 1024, 2048, 4096, 5000, 5000]);
        assert_eq!([500, 100_000, 0].map(&mut after), [100, ROWS_MIN, 64]);
        assert_eq!(pace.rows(now + VALID_FOR), ROWS_MIN);
    }

    #[test]
    fn deletions_outnumber_new_rows_under_a_heavy_load() {
        let now = Instant::now();
        let limits = |rows| {
            [499, 500, 15_000].map(|others| RemovalPace(Some((rows, now))).rows_beside(others, now))
        };
        assert_eq!(limits(300), [300, 1_000, 2_400]);
        assert_eq!(limits(5_000), [5_000, 5_000, ROWS_MAX]);
    }
}
