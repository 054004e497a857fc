//! The writes of a stopped member that another cluster lacks.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use lineage::{History, Mark, change_count};
use storage::{
    Backend, BackendError, BackendOptions, DataDir, ExportedRow, LogError, StoredLog, StoredState,
};
use store::RowKind;

use super::survivor::READ_BYTES_MAX;
use super::{RecoverError, replay_archive};
use crate::state_machine::{add_unapplied_writes, stored_membership};

/// The most bytes of keys in one list, with [`KEY_OVERHEAD_BYTES`] for each.
const KEY_BYTES_MAX: usize = 512 << 10;
const KEY_OVERHEAD_BYTES: usize = 16;

/// The keys that only one side of a conflict has changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LostKeys {
    /// Where that side's data is.
    pub path: std::path::PathBuf,
    /// Both sides have the changes up to this revision.
    pub after_revision: i64,
    /// Each key with the revision of its last change, and whether that was a deletion.
    pub keys: BTreeMap<Vec<u8>, (i64, bool)>,
    /// The writes that `keys` does not show: to v2 keys, users, roles or limits, or compacted ones. An upper bound.
    pub other_writes: u64,
    /// False if there are other writes, or the list was cut at its size limit.
    pub is_complete: bool,
}

/// Where a closed database ends.
fn mark_of(database: &StoredState) -> Mark {
    Mark {
        revision: database.revision,
        change: change_count(database.revision, database.v2_index, database.auth_revision),
        position: database.position.map(|position| (position.term, position.index)),
    }
}

/// The history of a stopped member of `cluster`. Every client write in its log counts, because any may have been
/// acknowledged. `None` if the member has no data, or its database is damaged.
///
/// # Errors
/// When the data cannot be read now.
pub(crate) fn stored_history(
    directory: &DataDir,
    cluster: u64,
) -> Result<Option<History>, RecoverError> {
    let database = match Backend::look(&directory.database_directory()) {
        Ok(Some(database)) => database,
        Ok(None) | Err(BackendError::Corrupt { .. }) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let Ok(membership) = stored_membership(database.membership.clone()) else { return Ok(None) };
    let (mut record, end) = (membership.lineage.record, mark_of(&database));
    // The database may end before the first term of a new cluster.
    record.note_quiet(end, end);
    let mut last_write = record.last_write(end);
    let counted = StoredLog::open(directory.log_directory()).and_then(|log| {
        add_unapplied_writes(end, |next| log.read(next, u64::MAX, READ_BYTES_MAX), &mut last_write)
    });
    // What a missing or damaged log had cannot be read by any later start either.
    if let Err(error @ LogError::Io { .. }) = counted {
        return Err(error.into());
    }
    Ok(Some(record.history(cluster, last_write)))
}

/// Lists the keys of the member in `data_dir`, or of its newest archive, that had writes which the replacing cluster
/// lacks. `None` if there is no such data. The database is copied to the new directory `scratch`. Blocks.
///
/// # Errors
/// When the data cannot be read, or the copy cannot be written.
pub fn lost_keys(data_dir: &Path, scratch: &Path) -> Result<Option<LostKeys>, RecoverError> {
    let Some((path, member, unshared)) = DataDir::diverged_member(data_dir)? else {
        return Ok(None);
    };
    std::fs::create_dir(scratch)?;
    replay_archive(&member, scratch)?;
    let database = Backend::look(scratch)?.unwrap_or_default();
    let record = stored_membership(database.membership.clone())?.lineage.record;
    // Later revisions are those of expiries, which are not counted as writes.
    let last_write = record.last_write(mark_of(&database));
    let (after_revision, other_writes) = (unshared.after_revision, unshared.count);
    let mut lost =
        LostKeys { path, after_revision, other_writes, is_complete: true, ..LostKeys::default() };
    let (mut bytes, mut counted_revision) = (0, after_revision);
    let note = |row: ExportedRow<'_>| {
        if row.revision.main <= after_revision {
            return Ok::<_, BackendError>(());
        }
        if row.revision.main > counted_revision && row.revision.main <= last_write.revision {
            counted_revision = row.revision.main;
            lost.other_writes = lost.other_writes.saturating_sub(1);
        }
        if !lost.keys.contains_key(row.key) {
            bytes += row.key.len() + KEY_OVERHEAD_BYTES;
            if bytes > KEY_BYTES_MAX {
                lost.is_complete = false;
                return Ok(());
            }
        }
        lost.keys.insert(row.key.to_vec(), (row.revision.main, row.kind == RowKind::Delete));
        Ok(())
    };
    let backend = Backend::open(BackendOptions::new(scratch))?;
    backend.drain();
    let listed = backend.export(None).and_then(|rows| rows.each_row(note));
    backend.close();
    listed.map_err(io::Error::other)?;
    lost.is_complete &= lost.other_writes == 0;
    Ok(Some(lost))
}
