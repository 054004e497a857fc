//! Automatic release of free pages to the file system.
//!
//! Releasing moves pages and truncates the file, and a disk that discards blocks then stalls the raft log for
//! hundreds of milliseconds. Under write load, the writes therefore get time to reuse the pages, and the rest is
//! released slowly.

use std::time::Duration;

use host::Instant;
use rusqlite::Connection;

use super::Writer;
use crate::backend::error::BackendError;

/// Pages given back to the file system in one step.
pub(super) const VACUUM_PAGES: i64 = 128;
/// Free pages are kept for reuse up to this many, or a quarter of the file if that is more.
const FREE_PAGES_KEPT: i64 = 256;
/// The database counts as idle after this long without a commit.
const QUIET: Duration = Duration::from_millis(500);
/// Under load, vacuuming starts `REUSE_TIME` after a deletion and takes one step per `STEP_PAUSE`.
const REUSE_TIME: Duration = Duration::from_secs(60);
const STEP_PAUSE: Duration = Duration::from_millis(100);
/// SQLite searches its whole list of free pages for each page that it releases, so with gigabytes free a step takes
/// longer than `STEP_PAUSE`. The pause is then this many times the step, which leaves the writer to the commits.
const PAUSE_PER_STEP_TIME: u32 = 10;

/// When the next step is due.
#[derive(Default)]
pub(super) struct Schedule {
    quiet_at: Option<Instant>,
    latest_at: Option<Instant>,
}

impl Schedule {
    /// After a commit, while there may be pages to give back.
    pub fn committed(&mut self, now: Instant) {
        self.quiet_at = Some(now + QUIET);
        self.latest_at.get_or_insert(now + REUSE_TIME);
    }

    /// Schedules the next step, if `goes_on`.
    pub fn stepped(&mut self, goes_on: bool, took: Duration, now: Instant) {
        let pause = (took * PAUSE_PER_STEP_TIME).clamp(STEP_PAUSE, REUSE_TIME);
        self.latest_at = goes_on.then_some(now + pause);
    }

    /// When the next step is due. `None` means immediately.
    pub fn due_at(&self) -> Option<Instant> {
        self.quiet_at.min(self.latest_at)
    }
}

impl Writer {
    /// Gives some pages back when many are free; true when there may be more to give.
    pub(super) fn vacuum_step(&mut self) -> Result<bool, BackendError> {
        let pages = self.page_counts()?;
        let kept = if self.free_space.is_short() { 0 } else { FREE_PAGES_KEPT.max(pages.all / 4) };
        if pages.free <= kept {
            return Ok(false);
        }
        match self.release_pages() {
            // Releasing pages needs space in the write-ahead file. The next deletion triggers another attempt.
            Err(BackendError::DiskFull { .. }) => Ok(false),
            outcome => outcome.map(|()| true),
        }
    }

    pub(super) fn release_pages(&mut self) -> Result<(), BackendError> {
        self.shared.progress.step_over(self.truncatable_bytes());
        release_pages(&self.connection)
            .map_err(|error| BackendError::sqlite("vacuuming", &self.path, &error))?;
        self.sync_and_checkpoint(None)?;
        self.note_size()
    }
}

/// SQLite releases one page per result row of this statement, so all rows must be fetched.
fn release_pages(connection: &Connection) -> rusqlite::Result<()> {
    let pragma = format!("PRAGMA incremental_vacuum({VACUUM_PAGES})");
    let mut statement = connection.prepare(&pragma)?;
    let mut pages = statement.query([])?;
    while pages.next()?.is_some() {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_database_shrinks_without_pauses() {
        let (mut schedule, now) = (Schedule::default(), Instant::now());
        schedule.committed(now);
        assert_eq!(schedule.due_at(), Some(now + QUIET));
        schedule.stepped(true, QUIET, now + QUIET);
        assert_eq!(schedule.due_at(), Some(now + QUIET));
    }

    #[test]
    fn busy_database_shrinks_late_and_slowly_each_time() {
        let (mut schedule, mut now) = (Schedule::default(), Instant::now());
        for _ in 0..2 {
            schedule.committed(now);
            schedule.committed(now + REUSE_TIME / 2);
            now += REUSE_TIME;
            schedule.committed(now);
            assert_eq!(schedule.due_at(), Some(now));
            schedule.stepped(true, Duration::ZERO, now);
            assert_eq!(schedule.due_at(), Some(now + STEP_PAUSE));
            schedule.stepped(true, Duration::from_millis(40), now);
            assert_eq!(schedule.due_at(), Some(now + Duration::from_millis(400)));
            schedule.stepped(false, Duration::ZERO, now);
        }
    }
}
