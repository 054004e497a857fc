//! A copy of each long record without its value, from which a start builds the index (docs/design/decisions/0024).
//!
//! A summary is optional. If it is damaged or missing, the start reads the whole record.

#[cfg(test)]
mod tests;

use rusqlite::{Connection, ErrorCode, Row, Statement, params};
use store::{Record, RecordView, Revision};

use super::checksum::{self, UncheckedVersion};
use super::names::KIND_PUT;

/// A shorter value is cheaper to read at a start than to summarise at every write.
const VALUE_BYTES_MIN: usize = 2_000;

/// `id` is that of the record's `tail` row.
pub(super) const TABLE: &str = "
    CREATE TABLE IF NOT EXISTS summary(id INTEGER PRIMARY KEY, skipped INTEGER, record BLOB, sum INTEGER);
    CREATE TRIGGER IF NOT EXISTS summary_removed AFTER DELETE ON version WHEN old.kind > 3 BEGIN
        DELETE FROM summary WHERE id = old.kind >> 2;
    END;
";

/// Writes the summary of a new row, if most of its record is a long value.
pub(super) fn insert(
    connection: &Connection,
    revision: Revision,
    tail_id: i64,
    record: &[u8],
) -> rusqlite::Result<()> {
    let is_long = |view: &RecordView<'_>| view.value.len() >= VALUE_BYTES_MIN.max(view.key.len());
    let Some(view) = RecordView::parse(record).ok().filter(is_long) else { return Ok(()) };
    let summary = Record::encode(&RecordView { value: &[], ..view });
    let (summary, mut insert) =
        (summary.as_bytes(), connection.prepare_cached("REPLACE INTO summary VALUES(?, ?, ?, ?)")?);
    let skipped = (record.len() - summary.len()) as i64;
    let sum = checksum::of_version([revision.main, revision.sub, skipped], summary);
    insert.execute(params![tail_id, skipped, summary, sum]).map(drop)
}

/// Finds the summaries of the rows of `version`.
pub(crate) struct Summaries<'a> {
    select: Statement<'a>,
    record: Vec<u8>,
    has_warned: bool,
}

impl<'a> Summaries<'a> {
    /// `None` if the database is too old to have the table.
    pub fn open(connection: &'a Connection) -> rusqlite::Result<Option<Self>> {
        if !connection.table_exists(None, "summary")? {
            return Ok(None);
        }
        let select = connection.prepare("SELECT * FROM summary WHERE id = ?1")?;
        Ok(Some(Self { select, record: Vec::new(), has_warned: false }))
    }

    /// If the row has an intact summary, returns its record, and makes `version` describe that record.
    pub fn of(&mut self, version: &mut UncheckedVersion) -> rusqlite::Result<Option<&[u8]>> {
        if version.kind <= 3 || version.kind & 3 != KIND_PUT {
            return Ok(None);
        }
        let mut found = self.select.query([version.kind >> 2])?;
        let intact = match found.next() {
            Ok(None) => return Ok(None),
            Ok(Some(row)) => verified(row, version),
            Err(error) if error.sqlite_error_code() == Some(ErrorCode::DatabaseCorrupt) => None,
            Err(error) => return Err(error),
        };
        let Some((skipped_bytes, record)) = intact else {
            if !std::mem::replace(&mut self.has_warned, true) {
                let revision = version.main;
                tracing::warn!(
                    revision,
                    "a summary is damaged; reading its whole row instead; check the disk"
                );
            }
            return Ok(None);
        };
        (version.kind, version.sum, version.skipped_bytes) = (KIND_PUT, None, skipped_bytes);
        record.clone_into(&mut self.record);
        Ok(Some(&self.record))
    }
}

/// The skipped bytes and the record of a summary, if it is intact and belongs to `version`.
fn verified<'a>(row: &'a Row<'_>, version: &UncheckedVersion) -> Option<(usize, &'a [u8])> {
    let (skipped, record) = (row.get::<_, u32>(1).ok()?, row.get_ref(2).ok()?.as_blob().ok()?);
    let sum = checksum::of_version([version.main, version.sub, skipped.into()], record);
    (row.get(3) == Ok(sum)).then_some((skipped as usize, record))
}
