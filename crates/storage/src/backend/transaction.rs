//! One transaction of the writer: changes become rows of the history files and of the tables.

use api::etcdserverpb::Member;
use prost::Message;
use rusqlite::types::ValueRef::Integer;
use store::{Change, Revision};

use super::error::BackendError;
use super::schema::table::Table;
use super::schema::tables::Tables;
use super::schema::{self, auth, lease_checkpoints, v2};
use super::state::pending::Batch;
use super::state::progress::ProgressCounters;
use crate::history::HistoryFiles;
use crate::position::LogPosition;

/// Rows, and bytes of records, that are appended together between two reports of progress. One append is never split between files.
const STEP_ROWS: usize = 4096;
const STEP_BYTES: usize = 1 << 20;

/// Appends the rows of `batches` that follow `after`, and marks the rows that they remove. SQLite's rollback undoes neither.
pub(super) fn write_history(
    history: &mut HistoryFiles,
    batches: &[Batch],
    after: Revision,
    progress: &ProgressCounters,
) -> Result<(), BackendError> {
    let changes = batches.iter().flat_map(|batch| &batch.changes);
    let (mut step, mut bytes) = (Vec::new(), 0);
    for row in changes.clone().flat_map(Change::rows).skip_while(|row| row.0 <= after) {
        bytes += row.2.len();
        step.push(row);
        if step.len() == STEP_ROWS || bytes >= STEP_BYTES {
            history.append(step.drain(..))?;
            progress.step();
            bytes = 0;
        }
    }
    history.append(step)?;
    for change in changes {
        if let Change::RowsRemoved(revisions) = change {
            history.mark(revisions);
            progress.step();
        }
    }
    Ok(())
}

/// An open transaction of SQLite. It commits all of its batches or none.
pub(super) struct Transaction<'a> {
    connection: &'a Tables,
    progress: &'a ProgressCounters,
    /// The position after the last complete batch in this transaction.
    position: Option<LogPosition>,
    /// Changes were applied that `position` does not cover yet.
    is_inside_batch: bool,
    /// Newest main revision written.
    current: Option<i64>,
    v2: v2::Changes,
    auth: auth::Changes<'a>,
}

impl<'a> Transaction<'a> {
    pub fn begin(
        connection: &'a Tables,
        progress: &'a ProgressCounters,
        position: Option<LogPosition>,
    ) -> rusqlite::Result<Self> {
        connection.begin()?;
        let v2 = v2::Changes::default();
        Ok(Self {
            connection,
            progress,
            position,
            is_inside_batch: false,
            current: None,
            v2,
            auth: auth::Changes::default(),
        })
    }

    pub fn apply(&mut self, change: &'a Change) -> rusqlite::Result<()> {
        self.is_inside_batch = true;
        match change {
            Change::Row(_) | Change::Tombstones(_) => {
                self.current = self.current.max(change.last_revision().map(|last| last.main));
                Ok(())
            }
            Change::RowsRemoved(_) => Ok(()),
            Change::Compacted(revision) => {
                schema::set_meta(self.connection, schema::META_COMPACTED, *revision)
            }
            Change::Lease { id, ttl_s } => insert_lease(self.connection, id.0, *ttl_s),
            Change::LeaseRemoved(id) => self.connection.remove(Table::LEASE, &[Integer(id.0)]),
            Change::LeaseCheckpoint(change) => lease_checkpoints::write(self.connection, *change),
            Change::AlarmRaised(alarm) => {
                insert_alarm(self.connection, alarm.member_id, alarm.alarm)
            }
            Change::AlarmCleared(alarm) => self.connection.remove(
                Table::ALARM,
                &[Integer(alarm.member_id.cast_signed()), Integer(alarm.alarm.into())],
            ),
            Change::MemberAttributes(attributes) => {
                let member = member_message(attributes);
                insert_member(self.connection, member.id, &member.encode_to_vec())
            }
            Change::MemberRemoved(id) => {
                self.connection.remove(Table::MEMBER, &[Integer(id.0.cast_signed())])
            }
            Change::ClusterVersion(version) => {
                schema::set_meta(self.connection, schema::META_CLUSTER_VERSION, version.as_str())
            }
            Change::Downgrade(Some(target)) => {
                schema::set_meta(self.connection, schema::META_DOWNGRADE, target.as_str())
            }
            Change::Downgrade(None) => schema::remove_meta(self.connection, schema::META_DOWNGRADE),
            Change::Auth(change) => {
                self.auth.add(change);
                Ok(())
            }
            Change::Limit(limit) => schema::limits::write(self.connection, limit),
            Change::V2(applied) => {
                self.v2.add(applied);
                Ok(())
            }
        }
    }

    pub fn finish(&mut self, batch: &Batch) -> rusqlite::Result<()> {
        self.position = Some(batch.position);
        self.is_inside_batch = false;
        if let Some(membership) = &batch.membership {
            schema::set_meta(self.connection, schema::META_MEMBERSHIP, &membership[..])?;
        }
        Ok(())
    }

    /// `freed_bytes` is how much of the write-ahead file SQLite may truncate in this commit.
    pub fn commit(mut self, freed_bytes: u64) -> rusqlite::Result<Option<LogPosition>> {
        assert!(!self.is_inside_batch, "rows are committed with the position of their batch");
        assert!(!self.connection.is_autocommit(), "rows and digests share one transaction");
        self.v2.write(self.connection)?;
        self.auth.write(self.connection)?;
        if let Some(position) = self.position {
            schema::set_meta(self.connection, schema::META_POSITION, position.to_bytes())?;
        }
        if let Some(current) = self.current {
            schema::set_meta(self.connection, schema::META_CURRENT, current)?;
        }
        self.progress.step_over(freed_bytes);
        self.connection.commit()?;
        Ok(self.position)
    }
}

pub(crate) fn insert_lease(connection: &Tables, id: i64, ttl_s: i64) -> rusqlite::Result<()> {
    connection.put(Table::LEASE, Integer(id), Integer(ttl_s))
}

pub(crate) fn insert_alarm(connection: &Tables, member: u64, kind: i32) -> rusqlite::Result<()> {
    connection.put(Table::ALARM, Integer(member.cast_signed()), Integer(kind.into()))
}

pub(crate) fn insert_member(
    connection: &Tables,
    id: u64,
    attributes: &[u8],
) -> rusqlite::Result<()> {
    connection.put(Table::MEMBER, Integer(id.cast_signed()), attributes.into())
}

pub(super) fn member_message(attributes: &store::MemberAttributes) -> Member {
    Member {
        id: attributes.member.0,
        name: attributes.name.clone(),
        client_ur_ls: attributes.client_urls.clone(),
        ..Member::default()
    }
}
