//! From the rows of a backup to a database of ours: one thread reads and converts, this one writes.

use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use bytes::Bytes;
use storage::{BackendError, DatabaseStanding, WholeDatabase, WholeRow};
use store::{LeaseId, MemberAttributes};

use crate::error::RestoreError;
use crate::read::{ReadError, Row};
use crate::source::Source;

/// Rows that are handed over together, and after how many bytes of records they are.
const BATCH_ROWS: usize = 1024;
const BATCH_BYTES: usize = 1 << 20;
/// Batches that wait to be written.
const BATCHES_MAX: usize = 4;

/// What the database says beside what was in the file.
pub(crate) struct Beginning<'a> {
    /// The membership, as the raft layer stores it.
    pub membership: Bytes,
    /// What is known of the members.
    pub members: &'a [MemberAttributes],
    /// How much higher the revision is than in the file, with everything before it given up.
    pub bump: Option<u64>,
    /// Whether alarms stand as they did.
    pub has_alarms: bool,
}

/// What came into the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Filled {
    pub rows: u64,
    pub revision: i64,
}

/// An empty store is at revision 1.
const FIRST_REVISION: i64 = 1;

/// Makes the database in a directory that has none.
///
/// # Errors
/// When the file is damaged or the disk refuses; there is no database then.
pub(crate) fn fill(
    source: &Source<'_>,
    directory: &Path,
    beginning: &Beginning<'_>,
) -> Result<Filled, RestoreError> {
    let mut database = WholeDatabase::create(directory)?;
    for (id, ttl_s) in &source.leases {
        database.lease(LeaseId(*id), *ttl_s)?;
    }
    let (users, roles) = source.users_and_roles()?;
    users.iter().try_for_each(|user| database.user(user))?;
    roles.iter().try_for_each(|role| database.role(role))?;
    database.auth(source.auth.is_enabled, source.auth.revision)?;
    if beginning.has_alarms {
        source.file.alarms()?.into_iter().try_for_each(|alarm| database.alarm(alarm))?;
    }
    beginning.members.iter().try_for_each(|member| database.member(member))?;

    let written = write_rows(source, &mut database)?;
    let mut compacted = source.compacted;
    // Compaction may have left nothing of the newest revisions.
    let mut current = written.revision.max(compacted.unwrap_or(FIRST_REVISION));
    if let Some(point) = source.point.filter(|point| point.revision != current) {
        return Err(RestoreError::Unreached { wanted: point.revision, found: current });
    }
    if let Some(bump) = beginning.bump {
        let bumped = i64::try_from(bump).ok().and_then(|bump| current.checked_add(bump));
        current = bumped.ok_or(RestoreError::Bump { bump, revision: current })?;
        compacted = Some(current);
    }
    database.finish(&DatabaseStanding {
        position: raft::restored_position(),
        membership: beginning.membership.clone(),
        compacted,
        current,
    })?;
    Ok(Filled { rows: written.rows, revision: current })
}

fn write_rows(source: &Source<'_>, database: &mut WholeDatabase) -> Result<Filled, RestoreError> {
    let (sender, batches) = sync_channel(BATCHES_MAX);
    thread::scope(|scope| {
        let reading = scope.spawn(move || read_rows(source, &sender));
        let written = write_batches(batches, database);
        // The reader ends at the latest when nobody takes its rows any more.
        let read = reading.join().expect("a panic of the reader is reported by its hook");
        read?;
        Ok(written?)
    })
}

/// Rows one behind the other, and the last revision of them.
#[derive(Default)]
struct Batch {
    rows: Vec<WholeRow>,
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
                batch.rows.push(WholeRow { revision, kind, record });
            }
        }
        if batch.rows.len() == BATCH_ROWS || bytes >= BATCH_BYTES {
            bytes = 0;
            if sender.send(std::mem::take(&mut batch)).is_err() {
                // The disk has refused: that is what is told.
                return Ok(());
            }
        }
    }
    // As above.
    let _ = sender.send(batch);
    Ok(())
}

fn write_batches(
    batches: Receiver<Batch>,
    database: &mut WholeDatabase,
) -> Result<Filled, BackendError> {
    let mut filled = Filled { rows: 0, revision: FIRST_REVISION };
    for batch in batches {
        database.rows(&batch.rows)?;
        filled.rows += batch.rows.len() as u64;
        filled.revision = filled.revision.max(batch.revision);
    }
    Ok(filled)
}
