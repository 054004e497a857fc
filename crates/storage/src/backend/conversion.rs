//! Converts a database of formats 1 to 4, whose history is in its tables, to the current format.
//!
//! The result gets a lower number than the old database, which is only read. Every release therefore still takes the old
//! one at its start, and removes the result as a leftover. Removing the old database, before the first write to the new one,
//! is the step that counts.

#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;

use host::Instant;
use rusqlite::{Connection, Row};
use store::{RecordView, Revision, RowKind};

use super::encoder::BulkRow;
use super::error::{BackendError, damaged};
use super::files;
use super::incoming::IncomingDatabase;
use super::schema::digest::{self, Digests};
use super::schema::table::Table;
use super::schema::{self, checksum};
use crate::compression;

/// The number of a converted database. All others begin at 1.
pub(super) const CONVERTED_NUMBER: u64 = 0;

/// Bytes of records that are appended together.
const STEP_BYTES: usize = 1 << 20;

/// Time between two log lines about the progress.
const PROGRESS_PERIOD: Duration = Duration::from_secs(5);

/// Writes the database [`CONVERTED_NUMBER`] from the one of `number`, whose every row is verified.
pub(super) fn convert(directory: &Path, number: u64) -> Result<(), BackendError> {
    let path = files::state_path(directory, number);
    files::reread_wal(&path)?;
    let connection = schema::open_unchanged(&path, files::wal_path(&path).exists())?;
    let format = schema::check_format(&connection, &path)?;
    let (bytes, began) = (files::state_bytes(directory, number), Instant::now());
    tracing::info!(format, bytes, "converting the database to the format of this release");
    let outcome = OldDatabase { connection, path: &path }.copy_into(directory);
    match &outcome {
        Ok(()) => tracing::info!(seconds = began.elapsed().as_secs(), "converted the database"),
        Err(BackendError::DiskFull { .. }) => tracing::error!(
            needed_bytes = bytes,
            "not enough disk space to convert the database, which is unchanged; free disk space, or start the \
             previous release"
        ),
        Err(_) => {}
    }
    outcome
}

struct OldDatabase<'a> {
    connection: Connection,
    path: &'a Path,
}

impl OldDatabase<'_> {
    fn copy_into(&self, directory: &Path) -> Result<(), BackendError> {
        let expected = self.read(|connection| {
            connection.execute_batch("BEGIN")?;
            let expected = Digests::of_any_format(connection)?;
            if expected.is_none() {
                digest::check_pages(connection)?;
            }
            Ok(expected)
        })?;
        let mut new = IncomingDatabase::create(directory, CONVERTED_NUMBER)?;
        let mut found = Digests::default();
        for table in Table::ALL {
            self.copy_table(*table, &new, &mut found)?;
        }
        let rows_expected = expected.as_ref().map(|it| it.of(digest::VERSIONS).rows());
        self.copy_history(&mut new, &mut found, rows_expected)?;
        match expected {
            Some(expected) => self.read(|_| {
                expected.check_all(&found)?;
                expected.check(digest::VERSIONS, &found)
            })?,
            // A release without digests wrote last, and may have applied renewals without clearing their checkpoints.
            None => new.write(|tables| schema::remove_meta(tables, schema::META_LEASE_CLOCK))?,
        }
        new.finish()?.activate(CONVERTED_NUMBER)
    }

    fn copy_table(
        &self,
        table: Table,
        new: &IncomingDatabase,
        found: &mut Digests,
    ) -> Result<(), BackendError> {
        if !self.read(|connection| connection.table_exists(None, table.name))? {
            return Ok(());
        }
        let mut written = Ok(());
        self.read(|connection| {
            table.each(connection, found, |row| {
                let (key, value) = (row.get_ref(0)?, row.get_ref(1)?);
                if written.is_ok() && Digests::covers(table, key) {
                    written = new.write(|tables| tables.put(table, key, value));
                }
                Ok(())
            })
        })?;
        written
    }

    fn copy_history(
        &self,
        new: &mut IncomingDatabase,
        found: &mut Digests,
        rows_expected: Option<u64>,
    ) -> Result<(), BackendError> {
        let at = |error| BackendError::sqlite_read("reading", self.path, &error);
        // `rev` is a table in release 0.1, and later a view that joins the parts of long records.
        let select = self.connection.prepare("SELECT * FROM rev ORDER BY main, sub");
        let mut select = select.map_err(at)?;
        let mut rows = select.query([]).map_err(at)?;
        let (digest, mut last) = (found.of_mut(digest::VERSIONS), Revision::default());
        let mut logged = Instant::now();
        loop {
            let (mut step, mut bytes) = (Vec::new(), 0);
            while bytes < STEP_BYTES
                && let Some(row) = rows.next().map_err(at)?
            {
                let (revision, kind, record) = version_after(last, row).map_err(at)?;
                digest.add_version(revision);
                (last, bytes) = (revision, bytes + record.len());
                step.push(BulkRow { revision, kind, record });
            }
            new.append_in_parallel(step)?;
            if bytes < STEP_BYTES {
                return Ok(());
            }
            if logged.elapsed() >= PROGRESS_PERIOD {
                logged = Instant::now();
                let rows = digest.rows();
                let percent = rows_expected.and_then(|all| (rows * 100).checked_div(all));
                tracing::info!(rows, rows_expected, percent, "still converting the database");
            }
        }
    }

    fn read<R>(
        &self,
        read: impl FnOnce(&Connection) -> rusqlite::Result<R>,
    ) -> Result<R, BackendError> {
        read(&self.connection)
            .map_err(|error| BackendError::sqlite_read("reading", self.path, &error))
    }
}

/// Verifies and decompresses a row of `rev`. A damaged page can show a row twice or in the wrong place.
fn version_after(last: Revision, row: &Row<'_>) -> rusqlite::Result<(Revision, RowKind, Vec<u8>)> {
    checksum::check_version(row)?;
    let revision = Revision::new(row.get(0)?, row.get(1)?);
    let invalid = |reason: &str| damaged(3, &format!("the row of revision {revision} {reason}"));
    if revision <= last || !revision.is_in_range() {
        return Err(invalid("is out of order"));
    }
    // No `KeyValue` begins like a zstd frame.
    let record = match row.get_ref(3)?.as_blob()? {
        frame if compression::is_frame(frame) => {
            compression::decompress(frame).map_err(|_| invalid("cannot be decompressed"))?
        }
        plain => plain.to_vec(),
    };
    RecordView::parse(&record).map_err(|_| invalid("does not contain a valid record"))?;
    Ok((revision, schema::row_kind(row.get(2)?)?, record))
}
