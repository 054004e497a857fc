//! Making the database as small as what is in it, when somebody asks for that.
//!
//! Pages are given back some at a time and between commits: whoever reads or writes does not wait
//! for the whole. A crash in between leaves a file that is larger, and nothing else.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::vacuum::VACUUM_PAGES;
use super::{PAGE_BYTES, Writer};
use crate::backend::{BackendError, FlushDone, schema};
use crate::position::LogPosition;

/// How long reads that are under way may hold off the end of the write-ahead file. A snapshot that
/// is being read takes longer: then that file shrinks the next time.
const READS_WAIT: Duration = Duration::from_millis(100);

/// A write-ahead file that is longer is held by somebody who reads for long: then it ends here, as
/// every page that is given back makes it longer, on a disk that may be short of room.
const LOG_PAGES_MAX: u64 = (32 << 20) / PAGE_BYTES;

/// Who waits, and for how much.
#[derive(Default)]
pub(super) struct Shrinking {
    waiting: Vec<FlushDone>,
    /// For the pages that were free when the rows had been migrated after the last one asked; what is
    /// freed meanwhile is left for the next time, so that this ends. `None` until they are counted.
    steps_left: Option<i64>,
}

impl Shrinking {
    /// Whether somebody waits.
    pub fn is_wanted(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Tells everybody who waits what it came to.
    pub fn end(&mut self, outcome: &Result<Option<LogPosition>, BackendError>) {
        for done in self.waiting.drain(..) {
            done(outcome.clone());
        }
    }
}

impl Writer {
    /// Somebody wants the database to be small.
    pub(super) fn begin_to_shrink(&mut self, done: FlushDone) {
        self.shrinking.waiting.push(done);
        self.shrinking.steps_left = None;
    }

    /// Does a piece of it, when it is wanted.
    pub(super) fn shrink_step(&mut self) -> Result<(), BackendError> {
        if !self.shrinking.is_wanted() {
            return Ok(());
        }
        match self.shrink_by_some_pages() {
            Ok(false) => {}
            Ok(true) => self.shrinking.end(&Ok(self.committed)),
            // Giving pages back takes room in the write-ahead file, and nothing has changed.
            Err(error @ BackendError::DiskFull { .. }) => self.shrinking.end(&Err(error)),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Whether that was all there is to do.
    fn shrink_by_some_pages(&mut self) -> Result<bool, BackendError> {
        if self.is_log_held()? {
            return Ok(true);
        }
        if self.migrate_step()? {
            return Ok(false);
        }
        let free = self.page_counts()?.free;
        let steps_left = self.shrinking.steps_left.unwrap_or(free / VACUUM_PAGES + 1);
        if steps_left == 0 || free == 0 {
            return self.end_write_ahead_file().map(|()| true);
        }
        self.shrinking.steps_left = Some(steps_left - 1);
        self.give_back().map(|()| false)
    }

    /// Whether the write-ahead file is long and somebody who reads keeps it so.
    pub(super) fn is_log_held(&mut self) -> Result<bool, BackendError> {
        if self.is_log_long() {
            // Whoever made it long may have read to the end since; then it is short now.
            self.end_write_ahead_file()?;
        }
        Ok(self.is_log_long())
    }

    pub(super) fn is_log_long(&self) -> bool {
        self.wal_pages.load(Ordering::Relaxed) > LOG_PAGES_MAX
    }

    /// Copies all of the write-ahead file into the database, which gets its new length with that,
    /// and empties it, unless somebody reads from it for long.
    pub(super) fn end_write_ahead_file(&mut self) -> Result<(), BackendError> {
        self.sync()?;
        let at = |error| BackendError::sqlite("shrinking", &self.path, &error);
        self.connection.busy_timeout(READS_WAIT).map_err(at)?;
        let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
        let outcome = self.connection.query_row(checkpoint, [], |row| row.get::<_, bool>(0));
        self.connection.busy_timeout(schema::BUSY_TIMEOUT).map_err(at)?;
        let is_held_off = outcome.map_err(at)?;
        if !is_held_off {
            self.wal_pages.store(0, Ordering::Relaxed);
        }
        self.checkpointed_pages = self.wal_pages.load(Ordering::Relaxed);
        Ok(())
    }
}
