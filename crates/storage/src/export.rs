//! Row-by-row export of a consistent view of the whole state, for writing it in another format.

#[cfg(test)]
mod tests;
mod v2;

use std::collections::HashMap;
use std::fs::File;
use std::path::PathBuf;

use api::etcdserverpb::{AlarmMember, Member};
use bytes::Bytes;
use prost::Message;
use rusqlite::types::Type;
use rusqlite::{Connection, Row};
use store::{LeaseId, MemberAttributes, MemberId, RecordView, Revision, RowKind};

use crate::backend::digest::{self, Digest, Digests};
use crate::backend::history::in_order;
use crate::backend::readers::Generation;
use crate::backend::tables::Table;
use crate::backend::{Backend, BackendError, CorruptionReport, auth, checksum, files, schema};
use crate::position::LogPosition;

/// A consistent view of the state. SQLite's write-ahead file keeps growing while it exists, so drop it soon. All
/// reads block. A missing row is detected only at the end of its table, so the rows given to a visitor are valid
/// only once the call has succeeded.
pub struct Export {
    connection: Connection,
    path: PathBuf,
    report: CorruptionReport,
    expected: Digests,
    position: Option<LogPosition>,
    membership: Option<Bytes>,
    compacted: Option<i64>,
    /// For each key, the version that is visible at the compacted revision. `None` in the usual case that
    /// compaction has already removed all other versions.
    survivors: Option<Survivors>,
}

/// Key to revision, of rows up to the compacted revision. Takes memory for every key with such a
/// row, as the index of the store does; it lives as long as the export.
type Survivors = HashMap<Box<[u8]>, Revision>;

/// One version of one key.
#[derive(Clone, Copy, Debug)]
pub struct ExportedRow<'a> {
    /// The revision of this version.
    pub revision: Revision,
    /// Whether the row is a write or a deletion.
    pub kind: RowKind,
    /// The encoded `mvccpb.KeyValue`; of a deletion with key and revision only.
    pub record: &'a [u8],
    /// The key contained in `record`.
    pub key: &'a [u8],
}

/// Users and roles as they are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportedAuth {
    /// Whether authentication is enabled; `None` if it was never set.
    pub enabled: Option<bool>,
    /// The auth revision; `None` when nothing ever changed.
    pub revision: Option<u64>,
}

impl Backend {
    /// Opens a view of the state as of the last commit; flush first to include enqueued batches. `trimmed_at` is a
    /// compacted revision whose superseded rows were all removed before the last commit. If the state has been
    /// compacted further, the export filters superseded rows out. Blocks.
    ///
    /// # Errors
    /// If another connection to the database cannot be opened, or a read fails.
    pub fn export(&self, trimmed_at: Option<i64>) -> Result<Export, BackendError> {
        let generation = self.generation();
        let export = Export::open(&generation, trimmed_at, self.corruption_report(&generation));
        if self.generation().number == generation.number {
            return export;
        }
        // A snapshot installation has removed the files, possibly while they were being opened. `trimmed_at`
        // described the old database, so it no longer applies.
        drop(export);
        let generation = self.generation();
        Export::open(&generation, None, self.corruption_report(&generation))
    }

    /// Creates an unlinked file in the database directory. Its disk space is freed when it is closed, even if the
    /// process crashes.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn scratch_file(&self) -> Result<File, BackendError> {
        files::scratch(self.directory(), self.next_number())
    }
}

impl Export {
    fn open(
        generation: &Generation,
        trimmed_at: Option<i64>,
        report: CorruptionReport,
    ) -> Result<Self, BackendError> {
        let connection = schema::open_reader(&generation.path)?;
        let mut export = Self {
            connection,
            path: generation.path.clone(),
            report,
            expected: Digests::default(),
            position: None,
            membership: None,
            compacted: None,
            survivors: None,
        };
        export.freeze(generation, trimmed_at).map_err(|error| export.failed(&error))?;
        Ok(export)
    }

    /// Begins the read transaction. Its first read fixes the view.
    fn freeze(&mut self, generation: &Generation, trimmed_at: Option<i64>) -> rusqlite::Result<()> {
        self.connection.execute_batch("BEGIN")?;
        self.expected = generation.baseline.expected(&self.connection)?;
        self.position = schema::position(&self.connection)?;
        let membership: Option<Vec<u8>> = schema::meta(&self.connection, schema::META_MEMBERSHIP)?;
        self.membership = membership.map(Bytes::from);
        self.compacted = schema::meta(&self.connection, schema::META_COMPACTED)?;
        if let Some(compacted) = self.compacted
            && self.compacted != trimmed_at
        {
            self.survivors = Some(survivors(&self.connection, compacted)?);
        }
        Ok(())
    }

    /// The applied position; `None` when nothing had been applied.
    pub fn position(&self) -> Option<LogPosition> {
        self.position
    }

    /// The membership at that position.
    pub fn membership(&self) -> Option<Bytes> {
        self.membership.clone()
    }

    /// The compacted revision; `None` before the first compaction.
    pub fn compacted_revision(&self) -> Option<i64> {
        self.compacted
    }

    /// The cluster version; `None` until the members have agreed on one.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn cluster_version(&self) -> Result<Option<String>, BackendError> {
        schema::meta(&self.connection, schema::META_CLUSTER_VERSION)
            .map_err(|error| self.failed(&error))
    }

    /// Every version of every key that compaction leaves, in order of revision.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read or has a damaged row.
    pub fn each_row<E: From<BackendError>>(
        &self,
        mut visit: impl FnMut(ExportedRow<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut last = Revision::default();
        self.each(digest::VERSIONS, &["SELECT * FROM rev ORDER BY main, sub"], |row, digest| {
            let row = exported(row)?;
            last = in_order(last, row.revision)?;
            digest.add_version(last);
            Ok(if self.survives(&row) { visit(row) } else { Ok(()) })
        })
    }

    /// Whether a row survives compaction: it is at or after the compacted revision, or is visible at that revision.
    fn survives(&self, row: &ExportedRow<'_>) -> bool {
        let (Some(compacted), Some(survivors)) = (self.compacted, &self.survivors) else {
            return true;
        };
        row.revision.main >= compacted
            || (row.kind == RowKind::Put && survivors.get(row.key) == Some(&row.revision))
    }

    /// Every lease and its time to live in seconds, in the order of the ids as unsigned numbers.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read.
    pub fn each_lease<E: From<BackendError>>(
        &self,
        mut visit: impl FnMut(LeaseId, i64) -> Result<(), E>,
    ) -> Result<(), E> {
        let queries = [
            "SELECT * FROM lease WHERE id >= 0 ORDER BY id",
            "SELECT * FROM lease WHERE id < 0 ORDER BY id",
        ];
        self.each_pair(Table::LEASE, &queries, |row| Ok(visit(LeaseId(row.get(0)?), row.get(1)?)))
    }

    /// Every user by name: the name and the encoded `authpb.User`.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read.
    pub fn each_user<E: From<BackendError>>(
        &self,
        visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.each_named(Table::USER, visit)
    }

    /// Every role by name: the name and the encoded `authpb.Role`.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read.
    pub fn each_role<E: From<BackendError>>(
        &self,
        visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.each_named(Table::ROLE, visit)
    }

    fn each_named<E: From<BackendError>>(
        &self,
        table: Table,
        mut visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        self.each_pair(table, &[&format!("SELECT * FROM {} ORDER BY name", table.name)], |row| {
            let (name, message) = (row.get_ref(0)?.as_str()?, row.get_ref(1)?.as_blob()?);
            Ok(visit(name, message))
        })
    }

    /// Whether authentication is enabled, and the auth revision.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn auth(&self) -> Result<ExportedAuth, BackendError> {
        let enabled = schema::meta(&self.connection, schema::META_AUTH_ENABLED);
        let enabled = enabled.map_err(|error| self.failed(&error))?;
        let (_, revision) =
            auth::standing(&self.connection).map_err(|error| self.failed(&error))?;
        Ok(ExportedAuth { enabled, revision })
    }

    /// The active alarms.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn alarms(&self) -> Result<Vec<AlarmMember>, BackendError> {
        let mut alarms = Vec::new();
        self.each_pair(Table::ALARM, &["SELECT * FROM alarm"], |row| {
            let member_id = row.get::<_, i64>(0)?.cast_unsigned();
            alarms.push(AlarmMember { member_id, alarm: row.get(1)? });
            Ok(Ok::<_, BackendError>(()))
        })?;
        Ok(alarms)
    }

    /// The members' published names and client URLs.
    ///
    /// # Errors
    /// When the database cannot be read or holds a damaged row.
    pub fn members(&self) -> Result<Vec<MemberAttributes>, BackendError> {
        let mut members = Vec::new();
        self.each_pair(Table::MEMBER, &["SELECT * FROM member"], |row| {
            let attributes = Member::decode(row.get_ref(1)?.as_blob()?).map_err(damaged(1))?;
            members.push(MemberAttributes {
                member: MemberId(row.get::<_, i64>(0)?.cast_unsigned()),
                name: attributes.name,
                client_urls: attributes.client_ur_ls,
            });
            Ok(Ok::<_, BackendError>(()))
        })?;
        Ok(members)
    }

    fn each_pair<E: From<BackendError>>(
        &self,
        table: Table,
        queries: &[&str],
        mut visit: impl FnMut(&Row<'_>) -> rusqlite::Result<Result<(), E>>,
    ) -> Result<(), E> {
        self.each(table.name, queries, |row, digest| {
            table.count(row, 0, digest)?;
            visit(row)
        })
    }

    /// Runs queries that together return all rows of `table`, then verifies the digest to which `visit` has added
    /// them. The outer error of `visit` reports a damaged row, the inner one the caller's own failure.
    fn each<E: From<BackendError>>(
        &self,
        table: &str,
        queries: &[&str],
        mut visit: impl FnMut(&Row<'_>, &mut Digest) -> rusqlite::Result<Result<(), E>>,
    ) -> Result<(), E> {
        let mut read = || -> rusqlite::Result<Result<(), E>> {
            let mut found = Digests::default();
            let digest = found.of_mut(table);
            for sql in queries {
                let mut statement = self.connection.prepare(sql)?;
                let mut rows = statement.query([])?;
                while let Some(row) = rows.next()? {
                    if let Err(refusal) = visit(row, digest)? {
                        return Ok(Err(refusal));
                    }
                }
            }
            self.expected.check(table, &found).map(Ok)
        };
        read().map_err(|error| E::from(self.failed(&error)))?
    }

    fn failed(&self, error: &rusqlite::Error) -> BackendError {
        self.report.pass(BackendError::sqlite_read("reading", &self.path, error))
    }
}

/// Reads main, sub, kind and record; a damaged row is an error, never skipped.
fn exported<'a>(row: &'a Row<'_>) -> rusqlite::Result<ExportedRow<'a>> {
    let (main, sub, kind, record) = checksum::version(row)?;
    let kind = match kind {
        schema::KIND_PUT => RowKind::Put,
        schema::KIND_DELETE => RowKind::Delete,
        _ => return Err(damaged(2)("unknown kind of row")),
    };
    let key = RecordView::parse(record).map_err(damaged(3))?.key;
    Ok(ExportedRow { revision: Revision::new(main, sub), kind, record, key })
}

fn damaged<E>(column: usize) -> impl FnOnce(E) -> rusqlite::Error
where
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    move |error| rusqlite::Error::FromSqlConversionFailure(column, Type::Blob, error.into())
}

fn survivors(connection: &Connection, compacted: i64) -> rusqlite::Result<Survivors> {
    let mut statement =
        connection.prepare("SELECT * FROM rev WHERE main <= ?1 ORDER BY main, sub")?;
    let mut rows = statement.query([compacted])?;
    let mut survivors = Survivors::new();
    while let Some(row) = rows.next()? {
        let row = exported(row)?;
        survivors.insert(row.key.into(), row.revision);
    }
    Ok(survivors)
}
