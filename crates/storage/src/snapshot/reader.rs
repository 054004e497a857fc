//! Producing a snapshot: chunks out of one frozen view, made only when asked for.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use rusqlite::Connection;
use rusqlite::types::ValueRef;
use store::Revision;

use super::format::{
    CHUNK_HEADER_BYTES, Header, RECORD_ALARM, RECORD_AUTH, RECORD_DOWNGRADE, RECORD_HEADER,
    RECORD_LEASE, RECORD_LIMIT, RECORD_MEMBER, RECORD_META, RECORD_ROLE, RECORD_ROW,
    RECORD_TRAILER, RECORD_USER, RECORD_V2_EVENT, encode_compacted, finish_chunk, put_record,
    start_chunk,
};
use super::{lease_deadline, v2_node};
use crate::backend::BackendError;
use crate::backend::read::generation::{CommittedView, Generation};
use crate::backend::schema::digest::Digests;
use crate::backend::schema::table::Table;
use crate::backend::schema::{self, auth, lease_checkpoints};
use crate::backend::state::shared::CorruptionReport;
use crate::history::HistoryReader;
use crate::position::LogPosition;

/// A frozen view of the state as a stream of chunks. It keeps the history files of its moment on disk, and fails with
/// [`BackendError::ReaderEnded`] if disk space gets too low for that.
pub struct SnapshotReader {
    connection: Connection,
    path: PathBuf,
    report: CorruptionReport,
    header: Header,
    expected: Digests,
    rows: HistoryReader,
    cursor: Cursor,
    next_number: u64,
    /// Repeated for every later call: the cursor may be in the middle of a chunk.
    failure: Option<BackendError>,
}

/// Where the next chunk begins.
struct Cursor {
    stage: Stage,
    /// The number of records before the cursor.
    records: u64,
    /// CRC32C of the records before the cursor.
    checksum: u32,
    /// Digests of the rows before the cursor.
    found: Digests,
}

#[derive(Clone)]
enum Stage {
    Small,
    Users { from: i64 },
    Roles { from: i64 },
    Limits { from: i64 },
    Leases { from: i64 },
    LeaseDeadlines { from: i64 },
    V2Nodes { after: Arc<str> },
    V2Events { from: i64 },
    // Last, because only this stage can go on without the read transaction.
    Rows { from: Revision },
    Trailer,
    Done,
}

impl SnapshotReader {
    pub(crate) fn open(
        generation: &Generation,
        report: CorruptionReport,
    ) -> Result<Self, BackendError> {
        let path = generation.path.clone();
        let CommittedView { connection, digests: expected, rows } =
            generation.view().map_err(|error| report.pass(error))?;
        let header = read_header(&connection)
            .map_err(|error| report.pass(BackendError::sqlite_read("reading", &path, &error)))?;
        let cursor =
            Cursor { stage: Stage::Small, records: 0, checksum: 0, found: Digests::default() };
        Ok(Self {
            connection,
            path,
            report,
            header,
            expected,
            rows,
            cursor,
            next_number: 0,
            failure: None,
        })
    }

    /// The applied position the snapshot holds; `None` when nothing had been applied.
    pub fn position(&self) -> Option<LogPosition> {
        self.header.position
    }

    /// The membership at that position.
    pub fn membership(&self) -> Option<Bytes> {
        self.header.membership.clone()
    }

    /// The next chunk: records until they take about `bytes_max`, at least one; `None` at the end.
    /// Blocks on reads.
    ///
    /// # Errors
    /// When the database cannot be read, or a row is damaged or missing.
    pub fn next_chunk(&mut self, bytes_max: usize) -> Result<Option<Bytes>, BackendError> {
        if matches!(self.cursor.stage, Stage::Done) {
            return Ok(None);
        }
        self.failure.clone().map_or(Ok(()), Err)?;
        let mut chunk = start_chunk(bytes_max);
        while chunk.len() < CHUNK_HEADER_BYTES + bytes_max
            && !matches!(self.cursor.stage, Stage::Done)
        {
            if let Err(error) = self.fill(&mut chunk, bytes_max) {
                return Err(self.failure.insert(self.report.pass(error)).clone());
            }
        }
        finish_chunk(&mut chunk, self.next_number);
        self.next_number += 1;
        Ok(Some(chunk.into()))
    }

    fn fill(&mut self, chunk: &mut Vec<u8>, bytes_max: usize) -> Result<(), BackendError> {
        let (begin, end) = (chunk.len(), CHUNK_HEADER_BYTES + bytes_max);
        let (stage, records) = match self.cursor.stage {
            Stage::Rows { from } => self.put_rows(from, chunk, end)?,
            _ => self
                .put_table(chunk, end)
                .map_err(|error| BackendError::sqlite_read("reading", &self.path, &error))?,
        };
        self.cursor.checksum = crc32c::crc32c_append(self.cursor.checksum, &chunk[begin..]);
        self.cursor.records += records;
        self.cursor.stage = stage;
        Ok(())
    }

    /// Adds rows until the chunk reaches `end`. Returns the next stage and the number of records.
    fn put_rows(
        &self,
        from: Revision,
        chunk: &mut Vec<u8>,
        end: usize,
    ) -> Result<(Stage, u64), BackendError> {
        let (mut next, mut records) = (Stage::Trailer, 0);
        self.rows.scan(from, i64::MAX, &mut |(revision, kind, record)| {
            let (main, sub) = (revision.main.to_le_bytes(), revision.sub.to_le_bytes());
            let kind = schema::kind_number(kind) as u8;
            put_record(chunk, RECORD_ROW, &[&main, &sub, &[kind], record]);
            records += 1;
            if chunk.len() < end {
                return ControlFlow::Continue(());
            }
            next = Stage::Rows { from: Revision::new(revision.main, revision.sub + 1) };
            ControlFlow::Break(())
        })?;
        Ok((next, records))
    }

    /// As [`Self::put_rows`], for every other stage.
    fn put_table(&mut self, chunk: &mut Vec<u8>, end: usize) -> rusqlite::Result<(Stage, u64)> {
        let (connection, found) = (&self.connection, &mut self.cursor.found);
        let outcome = match self.cursor.stage.clone() {
            Stage::Small => self.put_small(chunk)?,
            Stage::Users { from } => {
                let (next, records) = USERS.put(connection, from, found, chunk, end)?;
                (
                    next.map_or(Stage::Roles { from: i64::MIN }, |from| Stage::Users { from }),
                    records,
                )
            }
            Stage::Roles { from } => {
                let (next, records) = ROLES.put(connection, from, found, chunk, end)?;
                let following = Stage::Limits { from: i64::MIN };
                (next.map_or(following, |from| Stage::Roles { from }), records)
            }
            Stage::Limits { from } => {
                let (next, records) = LIMITS.put(connection, from, found, chunk, end)?;
                (
                    next.map_or(Stage::Leases { from: i64::MIN }, |from| Stage::Limits { from }),
                    records,
                )
            }
            Stage::Leases { from } => {
                let (next, records) = LEASES.put(connection, from, found, chunk, end)?;
                let deadlines = Stage::LeaseDeadlines { from: i64::MIN };
                (next.map_or(deadlines, |from| Stage::Leases { from }), records)
            }
            Stage::LeaseDeadlines { from } => {
                let (next, records) = lease_deadline::put(connection, from, found, chunk, end)?;
                let following = Stage::V2Nodes { after: "".into() };
                (next.map_or(following, |from| Stage::LeaseDeadlines { from }), records)
            }
            Stage::V2Nodes { after } => {
                let (last, records) = v2_node::put(connection, &after, found, chunk, end)?;
                let next = Stage::V2Events { from: i64::MIN };
                (last.map_or(next, |after| Stage::V2Nodes { after }), records)
            }
            Stage::V2Events { from } => {
                let (next, records) = V2_EVENTS.put(connection, from, found, chunk, end)?;
                if next.is_none() {
                    // A receiver installs nothing without the trailer, which follows only if all tables are complete.
                    self.expected.check_all(found)?;
                    connection.execute_batch("COMMIT")?;
                }
                let rows = Stage::Rows { from: Revision::default() };
                (next.map_or(rows, |from| Stage::V2Events { from }), records)
            }
            Stage::Trailer => {
                let total = self.cursor.checksum.to_le_bytes();
                put_record(chunk, RECORD_TRAILER, &[&self.cursor.records.to_le_bytes(), &total]);
                (Stage::Done, 0)
            }
            stage @ (Stage::Rows { .. } | Stage::Done) => (stage, 0),
        };
        self.expected.check_partial(&self.cursor.found).map(|()| outcome)
    }

    /// Adds the small records that come first: header, meta, auth, alarms and members.
    fn put_small(&mut self, chunk: &mut Vec<u8>) -> rusqlite::Result<(Stage, u64)> {
        put_record(chunk, RECORD_HEADER, &[&self.header.encode()]);
        let compacted = encode_compacted(schema::meta(&self.connection, schema::META_COMPACTED)?);
        let current: i64 = schema::meta(&self.connection, schema::META_CURRENT)?.unwrap_or(0);
        let version: Option<String> = schema::meta(&self.connection, schema::META_CLUSTER_VERSION)?;
        let version = version.unwrap_or_default();
        let parts: [&[u8]; 3] =
            [&compacted.to_le_bytes(), &current.to_le_bytes(), version.as_bytes()];
        put_record(chunk, RECORD_META, &parts);
        let (enabled, revision) = auth::standing(&self.connection)?;
        let revision = revision.unwrap_or(0).to_le_bytes();
        // The lease clock follows the fixed fields of this record.
        let clock = lease_checkpoints::stored_clock(&self.connection)?;
        let clock = clock.as_ref().map_or(&[][..], |clock| clock);
        put_record(chunk, RECORD_AUTH, &[&[u8::from(enabled)], &revision, clock]);
        let mut records = 3;
        let target: Option<String> = schema::meta(&self.connection, schema::META_DOWNGRADE)?;
        if let Some(target) = target {
            put_record(chunk, RECORD_DOWNGRADE, &[target.as_bytes()]);
            records += 1;
        }
        let found = &mut self.cursor.found;
        Table::ALARM.each(&self.connection, found, |alarm| {
            let (member, kind) = (alarm.get::<_, i64>(0)?, alarm.get::<_, i32>(1)?);
            put_record(chunk, RECORD_ALARM, &[&member.to_le_bytes(), &kind.to_le_bytes()]);
            records += 1;
            Ok(())
        })?;
        Table::MEMBER.each(&self.connection, found, |member| {
            let id: i64 = member.get(0)?;
            put_record(chunk, RECORD_MEMBER, &[&id.to_le_bytes(), member.get_ref(1)?.as_blob()?]);
            records += 1;
            Ok(())
        })?;
        Ok((Stage::Users { from: i64::MIN }, records))
    }
}

fn read_header(connection: &Connection) -> rusqlite::Result<Header> {
    let position = schema::position(connection)?;
    let membership: Option<Vec<u8>> = schema::meta(connection, schema::META_MEMBERSHIP)?;
    Ok(Header { position, membership: membership.map(Bytes::from) })
}

/// A table that is sent in order of rowid, one record for each row.
struct RowidTable {
    table: Table,
    kind: u8,
}

const USERS: RowidTable = RowidTable { table: Table::USER, kind: RECORD_USER };
const ROLES: RowidTable = RowidTable { table: Table::ROLE, kind: RECORD_ROLE };
const LIMITS: RowidTable = RowidTable { table: Table::LIMIT, kind: RECORD_LIMIT };
const LEASES: RowidTable = RowidTable { table: Table::LEASE, kind: RECORD_LEASE };
const V2_EVENTS: RowidTable = RowidTable { table: Table::V2_EVENT, kind: RECORD_V2_EVENT };

impl RowidTable {
    /// Adds records for the rows from rowid `from` until the chunk reaches `end`. Returns the rowid to continue
    /// with, `None` at the end of the table, and the number of records.
    fn put(
        &self,
        connection: &Connection,
        from: i64,
        found: &mut Digests,
        chunk: &mut Vec<u8>,
        end: usize,
    ) -> rusqlite::Result<(Option<i64>, u64)> {
        let name = self.table.name;
        let sql = format!("SELECT rowid, * FROM {name} WHERE rowid >= ?1 ORDER BY rowid");
        let mut statement = connection.prepare_cached(&sql)?;
        let (mut rows, digest, mut records) = (statement.query([from])?, found.of_mut(name), 0);
        while let Some(row) = rows.next()? {
            let rowid: i64 = row.get(0)?;
            if chunk.len() >= end {
                return Ok((Some(rowid), records));
            }
            self.table.count(row, 1, digest)?;
            match row.get_ref(2)? {
                ValueRef::Integer(number) => {
                    put_record(chunk, self.kind, &[&rowid.to_le_bytes(), &number.to_le_bytes()]);
                }
                value => put_record(chunk, self.kind, &[value.as_blob()?]),
            }
            records += 1;
        }
        Ok((None, records))
    }
}
