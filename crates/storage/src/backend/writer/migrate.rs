//! Runs the migration between commits, from the first one on, and says how far it is.

use super::Writer;
use crate::backend::BackendError;
use crate::backend::migration::Migration;

/// The log has a line for each such part of the way.
const PERCENT_PER_LINE: i64 = 10;

impl Writer {
    /// Brings the tables up to date. Not when the database is opened: it takes room, which a full disk does
    /// not have.
    pub(super) fn upgrade(&mut self) -> rusqlite::Result<()> {
        if self.migration.is_none() {
            self.migration = Some(Migration::begin(&self.connection)?);
        }
        Ok(())
    }

    /// Does some of it; true when there may be more.
    pub(super) fn migrate_step(&mut self) -> Result<bool, BackendError> {
        self.upgrade().map_err(|error| self.undo(&error))?;
        if !self.is_migrating() || self.is_log_held()? {
            return Ok(false);
        }
        let migration = self.migration.as_mut().expect("begun above");
        let before = migration.percent();
        let outcome = migration.step(&self.connection);
        let percent = migration.percent();
        outcome.map_err(|error| self.undo(&error))?;
        if percent / PERCENT_PER_LINE > before / PERCENT_PER_LINE {
            tracing::info!(percent, "adding checksums to the rows of an earlier release");
        }
        self.sync_and_checkpoint()?;
        self.note_size()?;
        Ok(true)
    }

    /// Whether rows of an earlier release are left.
    pub(super) fn is_migrating(&self) -> bool {
        self.migration.as_ref().is_some_and(|migration| !migration.is_done())
    }
}
