//! Giving free pages back unasked.
//!
//! That moves pages and shortens the file, and a disk that discards blocks then holds up the log for hundreds of
//! milliseconds. So while writes go on they get time to use the pages, and the rest goes slowly.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::Writer;
use crate::backend::BackendError;

/// Pages given back to the file system in one step.
pub(super) const VACUUM_PAGES: i64 = 128;
/// Free pages are kept for reuse up to this many, or a quarter of the file if that is more.
const FREE_PAGES_KEPT: i64 = 256;
/// Without a commit for this long, nobody is in the way.
const QUIET: Duration = Duration::from_millis(500);
/// Otherwise it begins this long after a deletion, and takes a step this often.
const REUSE_TIME: Duration = Duration::from_secs(60);
const STEP_PAUSE: Duration = Duration::from_millis(100);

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

    /// After a step.
    pub fn stepped(&mut self, goes_on: bool, now: Instant) {
        self.latest_at = goes_on.then_some(now + STEP_PAUSE);
    }

    /// `None` is at once.
    pub fn due_at(&self) -> Option<Instant> {
        self.quiet_at.min(self.latest_at)
    }
}

impl Writer {
    /// Gives some pages back when many are free; true when there may be more to give.
    pub(super) fn vacuum_step(&mut self) -> Result<bool, BackendError> {
        let pages = self.page_counts()?;
        let kept = if self.room.is_short() { 0 } else { FREE_PAGES_KEPT.max(pages.all / 4) };
        if pages.free <= kept {
            return Ok(false);
        }
        match self.give_back() {
            // Giving pages back takes room in the write-ahead file; the next deletion tries again.
            Err(BackendError::DiskFull { .. }) => Ok(false),
            outcome => outcome.map(|()| true),
        }
    }

    pub(super) fn give_back(&mut self) -> Result<(), BackendError> {
        give_back(&self.connection)
            .map_err(|error| BackendError::sqlite("vacuuming", &self.path, &error))?;
        self.sync_and_checkpoint()?;
        self.note_size()
    }
}

/// SQLite gives one page back for each row that is asked of this statement, so all of them have to be
/// asked for.
fn give_back(connection: &Connection) -> rusqlite::Result<()> {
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
        schedule.stepped(true, now + QUIET);
        assert_eq!(schedule.due_at(), Some(now + QUIET));
    }

    #[test]
    fn a_busy_one_shrinks_late_and_slowly_each_time() {
        let (mut schedule, mut now) = (Schedule::default(), Instant::now());
        for _ in 0..2 {
            schedule.committed(now);
            schedule.committed(now + REUSE_TIME / 2);
            now += REUSE_TIME;
            schedule.committed(now);
            assert_eq!(schedule.due_at(), Some(now));
            schedule.stepped(true, now);
            assert_eq!(schedule.due_at(), Some(now + STEP_PAUSE));
            schedule.stepped(false, now);
        }
    }
}
