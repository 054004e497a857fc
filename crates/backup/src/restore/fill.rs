//! Builds a Quorate database from the rows of a backup. One thread reads, all cores compress, and the calling thread writes.

use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use bytes::Bytes;
use storage::{BackendError, BulkRow, DatabaseBuilder, DatabaseMetadata, LogPosition};
use store::{LeaseId, MemberAttributes};

use crate::format::read::{ReadError, Row};
use crate::format::source::Source;
use crate::restore::error::RestoreError;
use crate::support::parallel::both;

/// A batch is passed to the writer when it reaches this many rows or `BATCH_BYTES` of records.
const BATCH_ROWS: usize = 8192;
const BATCH_BYTES: usize = 1 << 20;
/// Batches that wait to be written.
const BATCHES_MAX: usize = 4;

/// The initial state of the new database that does not come from the backup.
pub(crate) struct InitialState<'a> {
    /// The raft log entry with which the database ends.
    pub position: LogPosition,
    /// The membership as the raft layer stores it, given the last revision of the backup.
    pub membership: &'a dyn Fn(i64) -> Bytes,
    /// The members' names and client URLs.
    pub members: &'a [MemberAttributes],
    /// Whether to copy the backup's active alarms.
    pub has_alarms: bool,
}

/// The number of rows written and the resulting revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FillSummary {
    pub rows: u64,
    /// The size of the rows before compression.
    pub bytes: u64,
    pub revision: i64,
}

/// An empty store is at revision 1.
const FIRST_REVISION: i64 = 1;

/// Creates the database in a directory that has none.
///
/// # Errors
/// When the backup is corrupt or a write fails. No database is left behind.
pub(crate) fn fill(
    source: &Source<'_>,
    directory: &Path,
    initial_state: &InitialState<'_>,
) -> Result<FillSummary, RestoreError> {
    let mut database = DatabaseBuilder::create(directory)?;
    for (id, ttl_s) in &source.leases {
        database.lease(LeaseId(*id), *ttl_s)?;
    }
    let (users, roles) = source.users_and_roles()?;
    users.iter().try_for_each(|user| database.user(user))?;
    roles.iter().try_for_each(|role| database.role(role))?;
    database.auth(source.auth.is_enabled, source.auth.revision)?;
    database.v2(&source.v2.tree)?;
    if initial_state.has_alarms {
        source.file.alarms()?.into_iter().try_for_each(|alarm| database.alarm(alarm))?;
    }
    initial_state.members.iter().try_for_each(|member| database.member(member))?;

    let written = write_rows(source, &mut database)?;
    let compacted = source.compacted;
    // Compaction may have left nothing of the newest revisions.
    let current = written.revision.max(compacted.unwrap_or(FIRST_REVISION));
    if let Some(point) = source.point.filter(|point| point.revision != current) {
        return Err(RestoreError::RevisionNotFound { wanted: point.revision, found: current });
    }
    let membership = (initial_state.membership)(current);
    database.finish(&DatabaseMetadata {
        position: initial_state.position,
        membership,
        compacted,
        current,
    })?;
    Ok(FillSummary { revision: current, ..written })
}

fn write_rows(
    source: &Source<'_>,
    database: &mut DatabaseBuilder,
) -> Result<FillSummary, RestoreError> {
    let (sender, batches) = sync_channel(BATCHES_MAX);
    // The reader cannot block forever: its send fails once the receiver is dropped.
    let (read, written) =
        both(move || read_rows(source, &sender), || write_batches(batches, database));
    read?;
    Ok(written?)
}

/// Consecutive rows and their last main revision.
#[derive(Default)]
struct Batch {
    rows: Vec<BulkRow>,
    revision: i64,
}

fn read_rows(source: &Source<'_>, sender: &SyncSender<Batch>) -> Result<(), ReadError> {
    let (mut batch, mut bytes) = (Batch::default(), 0);
    for row in source.rows()? {
        match row? {
            Row::Mark(revision) => batch.revision = revision,
            Row::Version { revision, kind, record } => {
                batch.revision = revision.main;
                bytes += record.len();
                batch.rows.push(BulkRow { revision, kind, record });
            }
        }
        if batch.rows.len() == BATCH_ROWS || bytes >= BATCH_BYTES {
            bytes = 0;
            if sender.send(std::mem::take(&mut batch)).is_err() {
                // The writer has failed and reports its own error.
                return Ok(());
            }
        }
    }
    // If the writer has failed, it reports its own error.
    let _ = sender.send(batch);
    Ok(())
}

fn write_batches(
    batches: Receiver<Batch>,
    database: &mut DatabaseBuilder,
) -> Result<FillSummary, BackendError> {
    let mut filled = FillSummary { rows: 0, bytes: 0, revision: FIRST_REVISION };
    for batch in batches {
        filled.rows += batch.rows.len() as u64;
        filled.bytes += batch.rows.iter().map(|row| row.record.len() as u64).sum::<u64>();
        filled.revision = filled.revision.max(batch.revision);
        database.rows(batch.rows)?;
    }
    Ok(filled)
}
