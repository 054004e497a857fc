//! How many deletions may wait for the writer.
//!
//! New rows queue behind deletions, and nothing is applied while the queue is full. Deleting a row takes microseconds
//! if its pages are cached and a millisecond or more if they are not, so the limit follows the measured time.
//! Beside writes it also follows the pages that the deletions change, which compete with the raft log for the disk.

use std::time::Duration;

use host::Instant;

use super::pending::{BatchSize, QUEUE_REMOVALS_MAX};

/// The time that the writer should need for the waiting deletions.
const WORK: Duration = Duration::from_millis(50);
const ROWS_MIN: usize = 32;
/// Up to twice the limit may wait, and that must not fill the writer's queue.
const ROWS_MAX: usize = QUEUE_REMOVALS_MAX / 2;
/// The pages that a transaction with new rows should write. Scattered rows change about three pages each.
const PAGES: usize = 1024;
/// Deletions that a new row makes due at most. Above one, so that compaction overtakes the writes.
const PER_NEW_ROW_MAX: f64 = 2.0;
/// The time that those deletions may take. A leader pauses for at most a millisecond per write, so a follower that needs
/// more for the row, its deletions and their commit falls behind until it rejects its clients.
const WORK_PER_NEW_ROW: Duration = Duration::from_micros(250);
/// Once new rows of this share of the database have not had their deletions, [`WORK_PER_NEW_ROW`] no longer applies.
/// Only this bounds the database of a slow follower, because a write is checked on the member that receives it.
const DEFERRED_SHARE_MAX: f64 = 0.125;
/// The same bound in rows. It is a quarter of compaction's largest pass, so such a pass deletes more rows than arrive.
const DEFERRED_ROWS_MAX: f64 = 1e6;
/// The weight of the average time against a new measurement, in rows, so that one preemption changes little.
const AVERAGED_ROWS: u32 = 500;
/// An older measurement says nothing: a compaction begins with its oldest rows, which are the least likely to be cached.
const VALID_FOR: Duration = Duration::from_secs(30);
/// The time that a deletion is assumed to take without a measurement.
const UNCACHED: Duration = Duration::from_millis(1);

/// The limits that the last deletions suggest.
#[derive(Default)]
pub(crate) struct RemovalPace {
    /// The rows that fit [`WORK`], and when that was measured.
    by_time: Option<(usize, Instant)>,
    /// The rows that fit [`PAGES`]. `None` if nothing else was being written.
    by_pages: Option<usize>,
    /// The moving average of one deletion's time.
    average: Duration,
    /// What was committed since compaction began to delete the rows that it has found. `None` between such passes.
    pass: Option<BatchSize>,
}

impl RemovalPace {
    pub fn limit(&self, now: Instant) -> usize {
        let rows = self.rows(now);
        self.by_pages.map_or(rows, |fitting| fitting.clamp(ROWS_MIN, rows))
    }

    /// How many deletions each new row makes due, beyond [`Self::limit`].
    pub fn per_new_row(&self, database_bytes: u64, now: Instant) -> f64 {
        let BatchSize { rows, bytes, removals } = self.pass.unwrap_or_default();
        let new = (rows - removals) as f64;
        let deferred = new - removals as f64 / PER_NEW_ROW_MAX;
        let deferred_bytes = bytes as f64 * deferred / new.max(1.0);
        if deferred > DEFERRED_ROWS_MAX
            || deferred_bytes > DEFERRED_SHARE_MAX * database_bytes as f64
        {
            return PER_NEW_ROW_MAX;
        }
        WORK_PER_NEW_ROW.div_duration_f64(self.time_per_row(now)).min(PER_NEW_ROW_MAX)
    }

    /// Does nothing during a pass.
    pub fn begin_pass(&mut self) {
        self.pass.get_or_insert_default();
    }

    /// Records that compaction has queued all the rows that it had found.
    pub fn end_pass(&mut self) {
        self.pass = None;
    }

    fn time_per_row(&self, now: Instant) -> Duration {
        self.by_time.filter(|(_, at)| now < *at + VALID_FOR).map_or(UNCACHED, |_| self.average)
    }

    fn rows(&self, now: Instant) -> usize {
        self.by_time.filter(|(_, at)| now < *at + VALID_FOR).map_or(ROWS_MIN, |(rows, _)| rows)
    }

    /// Records that the writer has deleted `rows` in `took`. The limit at most doubles.
    pub fn measured(&mut self, rows: usize, took: Duration, now: Instant) {
        self.average =
            (self.time_per_row(now) * AVERAGED_ROWS + took) / (AVERAGED_ROWS + rows as u32);
        let fitting = (rows as u128 * WORK.as_nanos()).checked_div(took.as_nanos());
        let fitting = fitting.and_then(|rows| usize::try_from(rows).ok()).unwrap_or(ROWS_MAX);
        self.by_time = Some((fitting.min(2 * self.rows(now)).clamp(ROWS_MIN, ROWS_MAX), now));
    }

    /// Records that a transaction has left `pages` to sync and checkpoint.
    pub fn committed(&mut self, transaction: BatchSize, pages: usize) {
        if let Some(pass) = &mut self.pass {
            pass.add(transaction);
        }
        let BatchSize { rows, removals, .. } = transaction;
        if removals > 0 {
            self.by_pages = (rows > removals).then(|| removals * PAGES / pages.max(1));
        }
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
        assert_eq!([40; 7].map(&mut after), [64, 128, 256, 512, 1024, 1250, 1250]);
        assert_eq!([500, 100_000, 0].map(&mut after), [100, ROWS_MIN, 64]);
        assert_eq!(pace.rows(now + VALID_FOR), ROWS_MIN);
    }

    #[test]
    fn slow_deletions_take_a_bounded_time_per_new_row() {
        let (mut pace, now) = (RemovalPace::default(), Instant::now());
        let mut after = |rows, millis| {
            pace.measured(rows, Duration::from_millis(millis), now);
            pace.per_new_row(1 << 30, now)
        };
        assert_eq!([after(500, 500), after(1_500, 0), after(2_000, 80)], [0.25, 1.0, 2.0]);
        assert_eq!(after(1, 20), 2.0, "one preemption");
        assert_eq!(pace.per_new_row(1 << 30, now + VALID_FOR), 0.25);
    }

    #[test]
    fn a_pass_defers_an_eighth_of_the_database_or_a_million_rows() {
        for (database_bytes, bound) in [(8_000_000, 1_000), (1 << 40, 1_000_000)] {
            let mut pace = RemovalPace::default();
            let after = |(new, removals)| {
                pace.begin_pass();
                pace.committed(BatchSize { rows: new + removals, bytes: new * 1_000, removals }, 1);
                pace.per_new_row(database_bytes, Instant::now())
            };
            let commits = [(9_000, 18_000), (bound, 0), (1, 0), (0, 2)];
            assert_eq!(commits.map(after), [0.25, 0.25, 2.0, 0.25]);
        }
    }

    #[test]
    fn scattered_deletions_are_spread_out_only_beside_writes() {
        let now = Instant::now();
        let mut pace = RemovalPace { by_time: Some((2_000, now)), ..RemovalPace::default() };
        let mut limit = |others, removals, pages| {
            pace.committed(BatchSize { rows: others + removals, bytes: 0, removals }, pages);
            pace.limit(now)
        };
        assert_eq!(limit(100, 1_000, 3_072), 333);
        assert_eq!(limit(100, 0, 130), 333, "no deletions, so nothing is learned");
        assert_eq!(limit(100, 1_000, 100), 2_000, "adjacent rows share pages");
        assert_eq!(limit(0, 1_000, 3_072), 2_000, "no client is writing");
        assert_eq!(limit(100, 32, 100_000), ROWS_MIN);
    }
}
