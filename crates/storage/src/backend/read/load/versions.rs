//! Loads all versions of all keys: one thread reads them and another indexes them.
//!
//! In between, each record is verified and copied into its own allocation. The cost of that varies severalfold with
//! the value size and the machine's page faults, so whichever thread is ahead does it.
//!
//! Only this scan reads the tables behind the view `rev` directly, because the view costs SQLite extra steps per
//! row.

use std::mem;
use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{self, SyncSender, TrySendError};
use std::thread;
use std::time::Duration;

use host::Instant;
use rusqlite::Connection;
use store::{Revision, RowKind};

use crate::backend::read::indexed::IndexedVersions;
use crate::backend::schema::checksum::UncheckedVersion;
use crate::backend::schema::summaries::Summaries;
use crate::backend::schema::{self, compressed, row_kind, rows};
use crate::compression;

/// Bytes of records that go from the reading thread to the indexing one together.
const BATCH_BYTES: usize = 128 << 10;
/// Maximum batches queued between the two threads.
const BATCHES_MAX: usize = 16;
/// No page is read twice, and a cache this small stays in the CPU cache.
const CACHE_PAGES: i64 = 32;

/// Time between two log lines about the progress of a load.
const PROGRESS_PERIOD: Duration = Duration::from_secs(5);

enum Batch {
    Read(ReadRows),
    Checked(Vec<CheckedRow>),
}

struct ReadRows {
    /// Each row, with the range of its record in `records`.
    rows: Vec<(UncheckedVersion, Range<usize>)>,
    records: Vec<u8>,
}

/// The last field is the number of bytes that the record lacks.
type CheckedRow = (Revision, RowKind, Arc<[u8]>, usize);

impl Batch {
    fn checked(self) -> rusqlite::Result<Vec<CheckedRow>> {
        let ReadRows { rows, records } = match self {
            Self::Read(read) => read,
            Self::Checked(rows) => return Ok(rows),
        };
        let check = |(version, place): (UncheckedVersion, Range<usize>)| {
            let (record, skipped) = (&records[place], version.skipped_bytes);
            let [main, sub, kind] = version.check(record)?;
            Ok((Revision::new(main, sub), row_kind(kind)?, record.into(), skipped))
        };
        rows.into_iter().map(check).collect()
    }
}

impl ReadRows {
    fn with_capacity(rows: usize) -> Self {
        Self { rows: Vec::with_capacity(rows), records: Vec::with_capacity(BATCH_BYTES) }
    }

    fn push(&mut self, version: UncheckedVersion, record: &[u8]) {
        let begin = self.records.len();
        self.records.extend_from_slice(record);
        self.rows.push((version, begin..self.records.len()));
    }
}

/// Adds all rows to `versions`. `rows_expected` is for the progress in the log.
pub(super) fn load(
    connection: Connection,
    versions: &mut IndexedVersions,
    rows_expected: Option<u64>,
) -> rusqlite::Result<()> {
    versions.compacted = schema::meta(&connection, schema::META_COMPACTED)?.unwrap_or(0);
    let (sender, batches) = mpsc::sync_channel(BATCHES_MAX);
    let skips_values = versions.skips_values;
    thread::scope(|scope| {
        let reading = scope.spawn(move || read(&connection, skips_values, &sender));
        let mut logged = Instant::now();
        for batch in batches {
            if logged.elapsed() >= PROGRESS_PERIOD {
                logged = Instant::now();
                let rows = versions.digest.rows();
                let percent = rows_expected.and_then(|all| (rows * 100).checked_div(all));
                tracing::info!(rows, rows_expected, percent, "still loading the database");
            }
            for (revision, kind, record, skipped_bytes) in batch.checked()? {
                versions.add_partial(revision, kind, &record, skipped_bytes)?;
            }
        }
        reading.join().expect("the reading thread does not panic")
    })
}

/// Reads all rows. Stops early if the indexing thread has failed.
fn read(
    connection: &Connection,
    skips_values: bool,
    sender: &SyncSender<Batch>,
) -> rusqlite::Result<()> {
    connection.pragma_update(None, "cache_size", CACHE_PAGES)?;
    // In release 0.1 `rev` is the table, with whole records.
    let has_tails = connection.table_exists(None, "version")?;
    let table = if has_tails { "version" } else { "rev" };
    let mut tails = if has_tails { Some(rows::Tails::new(connection)?) } else { None };
    let mut summaries = if skips_values { Summaries::open(connection)? } else { None };
    let mut statement = connection.prepare(&format!("SELECT * FROM {table} ORDER BY main, sub"))?;
    let (mut rows, mut batch) = (statement.query([])?, ReadRows::with_capacity(0));
    while let Some(row) = rows.next()? {
        let (mut version, mut record) = UncheckedVersion::of(row)?;
        if let Some(summaries) = &mut summaries
            && let Some(summary) = summaries.of(&mut version)?
        {
            record = summary;
        } else if let Some(tails) = &mut tails {
            (version.kind, record) = tails.join(version.kind, record)?;
        }
        // Decompressing here keeps a batch within its size.
        let plain;
        if compression::is_frame(record) {
            version.check(record)?;
            (plain, version.sum) = (compressed::plain(version.main, record)?, None);
            record = &plain;
        }
        if batch.records.len() + record.len() > BATCH_BYTES {
            let next = ReadRows::with_capacity(batch.rows.len());
            if !hand_over(mem::replace(&mut batch, next), sender)? {
                return Ok(());
            }
        }
        batch.push(version, record);
    }
    hand_over(batch, sender).map(drop)
}

/// Sends a batch, verifying it here if the channel is full. Returns false if the receiver is gone.
fn hand_over(rows: ReadRows, sender: &SyncSender<Batch>) -> rusqlite::Result<bool> {
    match sender.try_send(Batch::Read(rows)) {
        Err(TrySendError::Full(batch)) => Ok(sender.send(Batch::Checked(batch.checked()?)).is_ok()),
        sent => Ok(sent.is_ok()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_ahead_thread_detects_a_bad_checksum() {
        let mut rows = ReadRows::with_capacity(1);
        let push = |row: &rusqlite::Row<'_>| {
            UncheckedVersion::of(row).map(|(version, record)| rows.push(version, record))
        };
        Connection::open_in_memory()
            .unwrap()
            .query_row("SELECT 2, 0, 1, x'00', 7", [], push)
            .unwrap();
        let (full, _batches) = mpsc::sync_channel(0);
        let error = hand_over(rows, &full).unwrap_err();
        assert!(error.to_string().contains("revision 2 does not match its checksum"), "{error}");
    }
}
