//! Runs the migration between commits, starting with the first, and logs its progress.

use super::Writer;
use crate::backend::error::BackendError;
use crate::backend::schema::migration::Migration;

/// Progress is logged in steps of this many percent.
const PERCENT_PER_LINE: i64 = 10;

impl Writer {
    /// Upgrades the schema. This is not done when the database is opened, because it would fail on a full disk.
    pub(super) fn upgrade(&mut self) -> rusqlite::Result<()> {
        if self.migration.is_none() {
            self.migration = Some(Migration::begin(&self.connection)?);
        }
        Ok(())
    }

    /// Runs one migration step. Returns true if there may be more.
    pub(super) fn migrate_step(&mut self) -> Result<bool, BackendError> {
        self.upgrade().map_err(|error| self.undo(&error))?;
        if !self.is_migrating() || self.is_log_held()? {
            return Ok(false);
        }
        let migration = self.migration.as_mut().expect("the migration was started above");
        let before = migration.percent();
        let outcome = migration.step(&self.connection);
        let percent = migration.percent();
        outcome.map_err(|error| self.undo(&error))?;
        if percent / PERCENT_PER_LINE > before / PERCENT_PER_LINE {
            tracing::info!(percent, "adding checksums to rows written by an earlier release");
        }
        self.sync_and_checkpoint(None)?;
        self.note_size()?;
        Ok(true)
    }

    /// Whether rows without a checksum are left.
    pub(super) fn is_migrating(&self) -> bool {
        self.migration.as_ref().is_some_and(|migration| !migration.is_done())
    }
}
