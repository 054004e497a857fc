//! Shrinks the database file to the size of its data, on request.
//!
//! Free pages are released in steps between commits, so readers and writers never wait for the whole operation. A
//! crash in between only leaves a larger file.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::vacuum::VACUUM_PAGES;
use super::{PAGE_BYTES, Writer};
use crate::backend::error::BackendError;
use crate::backend::schema;
use crate::backend::state::pending::FlushDone;
use crate::position::LogPosition;

/// How long running reads may delay truncating the write-ahead file. A snapshot reader takes longer, in which case
/// the file is truncated next time.
const READS_WAIT: Duration = Duration::from_millis(100);

/// A longer write-ahead file is held by a long-running reader. Shrinking then stops, because each released page
/// would make that file longer on a disk that may be nearly full.
const LOG_PAGES_MAX: u64 = (32 << 20) / PAGE_BYTES;

/// The pending shrink requests and their remaining work.
#[derive(Default)]
pub(super) struct Shrinking {
    waiting: Vec<FlushDone>,
    /// Steps needed for the pages that were free after the latest request and the migration. Pages freed later are
    /// left for the next request, so that this one ends. `None` until the pages are counted.
    steps_left: Option<i64>,
}

impl Shrinking {
    /// Whether a shrink request is pending.
    pub fn is_wanted(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Completes all pending requests with `outcome`.
    pub fn end(&mut self, outcome: &Result<Option<LogPosition>, BackendError>) {
        for done in self.waiting.drain(..) {
            done(outcome.clone());
        }
    }
}

impl Writer {
    /// Registers a shrink request.
    pub(super) fn begin_to_shrink(&mut self, done: FlushDone) {
        self.shrinking.waiting.push(done);
        self.shrinking.steps_left = None;
    }

    /// Runs one shrink step if a request is pending.
    pub(super) fn shrink_step(&mut self) -> Result<(), BackendError> {
        if !self.shrinking.is_wanted() {
            return Ok(());
        }
        match self.shrink_by_some_pages() {
            Ok(false) => {}
            Ok(true) => self.shrinking.end(&Ok(self.committed)),
            // Releasing pages needs space in the write-ahead file. Nothing has changed.
            Err(error @ BackendError::DiskFull { .. }) => self.shrinking.end(&Err(error)),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Releases some free pages. Returns true when shrinking is finished.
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
        self.release_pages().map(|()| false)
    }

    /// Whether the write-ahead file is long and a reader prevents truncating it.
    pub(super) fn is_log_held(&mut self) -> Result<bool, BackendError> {
        if self.is_log_long() {
            // The reader that made the file grow may have finished, in which case this truncates it.
            self.end_write_ahead_file()?;
        }
        Ok(self.is_log_long())
    }

    pub(super) fn is_log_long(&self) -> bool {
        self.wal_pages.load(Ordering::Relaxed) > LOG_PAGES_MAX
    }

    /// Checkpoints the whole write-ahead file, which also truncates the database, and then empties it. A
    /// long-running reader prevents that.
    pub(super) fn end_write_ahead_file(&mut self) -> Result<(), BackendError> {
        self.sync()?;
        let at = |error| BackendError::sqlite("shrinking", &self.path, &error);
        self.connection.busy_timeout(READS_WAIT).map_err(at)?;
        self.begin_checkpoint_step();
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
