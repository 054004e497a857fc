//! Row-by-row export of a consistent view of the whole state, for writing it in another format.

#[cfg(test)]
mod tests;
mod uncommitted;
mod v2;

use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::path::PathBuf;

use api::etcdserverpb::{AlarmMember, Member};
use api::limits::TABLE_GENERATION;
use bytes::Bytes;
use prost::Message;
use rusqlite::types::Type;
use rusqlite::{Connection, Row};
use store::{Change, LeaseId, MemberAttributes, MemberId, RecordView, Revision, RowKind};
use store::{Role, RowLength};

use self::uncommitted::{Uncommitted, merge};
use crate::backend::read::generation::{CommittedView, Generation};
use crate::backend::schema::digest::Digests;
use crate::backend::schema::table::Table;
use crate::backend::schema::{self, auth};
use crate::backend::state::shared::CorruptionReport;
use crate::backend::{Backend, BackendError, Batch};
use crate::history::{HistoryReader, HistoryRow};
use crate::position::LogPosition;

/// A consistent view of the state. It keeps the history files of its moment on disk, and fails with
/// [`BackendError::ReaderEnded`] if disk space gets too low for that. All reads block.
///
/// A missing row is detected only at the end of its table, so the rows given to a visitor are valid
/// only once the call has succeeded.
pub struct Export {
    connection: Connection,
    path: PathBuf,
    report: CorruptionReport,
    expected: Digests,
    position: Option<LogPosition>,
    membership: Option<Bytes>,
    compacted: Option<i64>,
    /// The compacted revision, if the database may still have rows that this compaction discards.
    untrimmed: Option<i64>,
    /// The rows before `untrimmed` that survive it, ascending. `None` until they are known.
    survivors: Option<Vec<Revision>>,
    rows: HistoryReader,
    /// The revision of the last row in `rows`, even if that is compacted.
    last_stored: Option<Revision>,
    uncommitted: Uncommitted,
}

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
    /// Opens a view of the state with every enqueued batch, committed or not. Needs no disk space. `trimmed_at` is a
    /// compacted revision whose superseded rows have all been enqueued for removal. Until those removals are committed,
    /// or if the state has been compacted further, the export filters superseded rows out. Blocks.
    ///
    /// # Errors
    /// If another connection to the database cannot be opened, or a read fails.
    pub fn export(&self, trimmed_at: Option<i64>) -> Result<Export, BackendError> {
        let generation = self.generation();
        let report = self.corruption_report(&generation);
        let export = Export::open(&generation, self.uncommitted(), trimmed_at, report);
        if self.generation().number == generation.number {
            return export;
        }
        // A snapshot installation has removed the files, possibly while they were being opened. `trimmed_at`
        // described the old database, so it no longer applies.
        drop(export);
        let generation = self.generation();
        let report = self.corruption_report(&generation);
        Export::open(&generation, self.uncommitted(), None, report)
    }
}

impl Export {
    /// `batches` are those that were uncommitted before this call.
    fn open(
        generation: &Generation,
        batches: Vec<Batch>,
        trimmed_at: Option<i64>,
        report: CorruptionReport,
    ) -> Result<Self, BackendError> {
        let path = generation.path.clone();
        let CommittedView { connection, digests: expected, rows } =
            generation.view().map_err(|error| report.pass(error))?;
        let at = |error| report.pass(BackendError::sqlite_read("reading", &path, &error));
        let position = schema::position(&connection).map_err(at)?;
        let membership: Option<Vec<u8>> =
            schema::meta(&connection, schema::META_MEMBERSHIP).map_err(at)?;
        let compacted = schema::meta(&connection, schema::META_COMPACTED).map_err(at)?;
        let mut changes = batches.iter().flat_map(|batch| &batch.changes);
        let awaits_removals = changes.any(|change| matches!(change, Change::RowsRemoved(_)));
        let uncommitted = Uncommitted::after(position, batches);
        let compacted = uncommitted.compacted.or(compacted);
        let is_trimmed = compacted == trimmed_at && !awaits_removals;
        Ok(Self {
            connection,
            path,
            report,
            expected,
            position: uncommitted.position.or(position),
            membership: uncommitted.membership.clone().or(membership.map(Bytes::from)),
            compacted,
            untrimmed: if is_trimmed { None } else { compacted },
            survivors: None,
            last_stored: rows.last_revision()?,
            rows,
            uncommitted,
        })
    }

    /// Ends the read transaction, during which SQLite's write-ahead file grows. Only [`Self::each_row`] may read afterwards.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn release_tables(&self) -> Result<(), BackendError> {
        if self.connection.is_autocommit() {
            return Ok(());
        }
        self.connection.execute_batch("COMMIT").map_err(|error| self.failed(&error))
    }

    /// The connection, for reading the tables.
    fn tables(&self) -> &Connection {
        assert!(!self.connection.is_autocommit(), "the tables are read before they are released");
        &self.connection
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

    /// No row has a higher main revision.
    pub fn last_revision(&self) -> i64 {
        let uncommitted = self.uncommitted.rows.last().and_then(Change::last_revision);
        uncommitted.or(self.last_stored).map_or(i64::MIN, |revision| revision.main)
    }

    /// Takes the list of this export's rows, so that [`Self::each_row`] need not find the compacted ones in a pass of its own.
    pub fn expect_rows(&mut self, rows: &[RowLength]) {
        let Some(compacted) = self.untrimmed else { return };
        let older = &rows[..rows.partition_point(|row| row.revision().main < compacted)];
        self.survivors = Some(older.iter().map(|row| row.revision()).collect());
    }

    /// The cluster version; `None` until the members have agreed on one.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn cluster_version(&self) -> Result<Option<String>, BackendError> {
        let stored = schema::meta(self.tables(), schema::META_CLUSTER_VERSION);
        let stored = stored.map_err(|error| self.failed(&error))?;
        Ok(self.uncommitted.cluster_version.clone().or(stored))
    }

    /// Every version of every key that compaction leaves, in order of revision.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read or has a damaged row.
    pub fn each_row<E: From<BackendError>>(
        &self,
        mut visit: impl FnMut(ExportedRow<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let survivors = self.survivors()?;
        let survives = |row: &ExportedRow<'_>| {
            self.untrimmed.is_none_or(|compacted| row.revision.main >= compacted)
                || survivors.binary_search(&row.revision).is_ok()
        };
        self.rows_through(i64::MAX, |row| if survives(&row) { visit(row) } else { Ok(()) })
    }

    /// The writes that are visible at the compacted revision, ascending; none if no row needs to be filtered out. Finding
    /// them in the database takes memory for every key, as the index of a store does.
    fn survivors(&self) -> Result<Cow<'_, [Revision]>, BackendError> {
        let Some(compacted) = self.untrimmed else { return Ok(Cow::default()) };
        if let Some(survivors) = &self.survivors {
            return Ok(survivors.into());
        }
        let mut visible = HashMap::<Box<[u8]>, Revision>::new();
        self.rows_through(compacted, |row| {
            match row.kind {
                RowKind::Put => visible.insert(row.key.into(), row.revision),
                RowKind::Delete => visible.remove(row.key),
            };
            Ok::<_, BackendError>(())
        })?;
        let mut survivors: Vec<Revision> = visible.into_values().collect();
        survivors.sort_unstable();
        Ok(survivors.into())
    }

    /// Visits the stored and then the uncommitted rows up to the main revision `to`. A damaged row is an error, never skipped.
    fn rows_through<E: From<BackendError>>(
        &self,
        to: i64,
        mut visit: impl FnMut(ExportedRow<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut visit = |(revision, kind, record): HistoryRow<'_>| {
            let view =
                RecordView::parse(record).map_err(|error| self.failed(&damaged(3)(error)))?;
            visit(ExportedRow { revision, kind, record, key: view.key })
        };
        let mut outcome = Ok(());
        let scanned = self.rows.scan(Revision::default(), to, &mut |row| {
            outcome = visit(row);
            if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        scanned.map_err(|error| self.report.pass(error.into()))?;
        outcome?;
        let uncommitted = self.uncommitted.rows.iter().flat_map(Change::rows);
        uncommitted.take_while(|(revision, ..)| revision.main <= to).try_for_each(visit)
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
        let visit = |id: &u64, ttl_s: &i64| visit(LeaseId(id.cast_signed()), *ttl_s);
        merge(&self.uncommitted.leases, visit, |stored| {
            self.each_pair(Table::LEASE, &queries, |row| {
                let (id, ttl_s): (i64, i64) = (row.get(0)?, row.get(1)?);
                Ok(stored(&id.cast_unsigned(), &ttl_s))
            })
        })
    }

    /// Every user by name: the name and the encoded `authpb.User`.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read.
    pub fn each_user<E: From<BackendError>>(
        &self,
        visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        merge(&self.uncommitted.users, visit, |stored| self.each_named(Table::USER, stored))
    }

    /// Every role by name: the name and the encoded `authpb.Role`. Each limit of the table is a role too, because etcd's
    /// format has no other place that every tool preserves.
    ///
    /// # Errors
    /// Any error from `visit`; also if the database cannot be read.
    pub fn each_role<E: From<BackendError>>(
        &self,
        visit: impl FnMut(&str, &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut changed = self.uncommitted.roles.clone();
        for name in self.limit_roles()? {
            let role = Role { name: name.clone(), ..Role::default() };
            changed.insert(name, Some(role.to_message().encode_to_vec()));
        }
        merge(&changed, visit, |stored| self.each_named(Table::ROLE, stored))
    }

    fn limit_roles(&self) -> Result<Vec<String>, BackendError> {
        let mut names = Vec::new();
        let note = |_: &str, row: &[u8]| {
            names.extend(schema::limits::limit(row).map(|limit| limit.role_name(TABLE_GENERATION)));
            Ok::<_, BackendError>(())
        };
        merge(&self.uncommitted.limits, note, |stored| self.each_named(Table::LIMIT, stored))?;
        Ok(names)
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
        let enabled = schema::meta(self.tables(), schema::META_AUTH_ENABLED);
        let enabled = enabled.map_err(|error| self.failed(&error))?;
        let (_, revision) = auth::standing(self.tables()).map_err(|error| self.failed(&error))?;
        Ok(ExportedAuth {
            enabled: self.uncommitted.auth_enabled.or(enabled),
            revision: self.uncommitted.auth_revision.or(revision),
        })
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
        let changed = &self.uncommitted.alarms;
        alarms.retain(|alarm| !changed.contains_key(&(alarm.member_id, alarm.alarm)));
        let raised = changed.iter().filter(|(_, raised)| raised.is_some());
        alarms.extend(raised.map(|(&(member_id, alarm), _)| AlarmMember { member_id, alarm }));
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
        let changed = &self.uncommitted.members;
        members.retain(|attributes| !changed.contains_key(&attributes.member));
        members.extend(changed.values().flatten().cloned());
        Ok(members)
    }

    /// Runs queries that together return all rows of `table`, then verifies its digest. The outer error of `visit`
    /// reports a damaged row, the inner one the caller's own failure.
    fn each_pair<E: From<BackendError>>(
        &self,
        table: Table,
        queries: &[&str],
        mut visit: impl FnMut(&Row<'_>) -> rusqlite::Result<Result<(), E>>,
    ) -> Result<(), E> {
        let mut read = || -> rusqlite::Result<Result<(), E>> {
            let mut found = Digests::default();
            let digest = found.of_mut(table.name);
            for sql in queries {
                let mut statement = self.tables().prepare(sql)?;
                let mut rows = statement.query([])?;
                while let Some(row) = rows.next()? {
                    table.count(row, 0, digest)?;
                    if let Err(refusal) = visit(row)? {
                        return Ok(Err(refusal));
                    }
                }
            }
            self.expected.check(table.name, &found).map(Ok)
        };
        read().map_err(|error| E::from(self.failed(&error)))?
    }

    fn failed(&self, error: &rusqlite::Error) -> BackendError {
        self.report.pass(BackendError::sqlite_read("reading", &self.path, error))
    }
}

fn damaged<E>(column: usize) -> impl FnOnce(E) -> rusqlite::Error
where
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    move |error| rusqlite::Error::FromSqlConversionFailure(column, Type::Blob, error.into())
}
