//! A copy of a member's own database (`member/snap/state-*.db`) as the source of a restore, in the way that etcd
//! restores from a copy of `member/snap/db`.

use std::fs::{self, File};
use std::path::Path;

use raft::{FrozenState, SnapshotLineage};
use storage::{ArchivedMember, Backend, BackendOptions};

use crate::format::read::{BackupFile, ReadError};
use crate::format::write::write;
use crate::restore::error::RestoreError;

/// Converts the database `file` to a backup inside the empty directory `scratch`. Equal databases give equal
/// backups, so all members that are restored from one copy get the same cluster ID.
pub(crate) fn to_backup(file: &Path, scratch: &Path) -> Result<BackupFile, RestoreError> {
    convert(&Backend::open_copy(file, scratch)?, file, scratch, None)
}

/// Converts an archived member, with the writes that are only in its raft log, to a backup inside `scratch`.
pub(crate) fn archive_to_backup(
    archive: &ArchivedMember,
    scratch: &Path,
) -> Result<BackupFile, RestoreError> {
    let copy = scratch.join("replayed");
    fs::create_dir(&copy).map_err(|error| ReadError::io("making", &copy, error))?;
    raft::replay_archive(archive, &copy).map_err(|error| RestoreError::Archive(Box::new(error)))?;
    let lineage =
        raft::archive_lineage(archive).map_err(|error| RestoreError::Archive(Box::new(error)))?;
    directory_to_backup(&copy, scratch, lineage)
}

/// Converts the database in `directory` to a backup inside `scratch`.
pub(crate) fn directory_to_backup(
    directory: &Path,
    scratch: &Path,
    lineage: Option<SnapshotLineage>,
) -> Result<BackupFile, RestoreError> {
    convert(&Backend::open(BackendOptions::new(directory))?, directory, scratch, lineage)
}

fn convert(
    backend: &Backend,
    file: &Path,
    scratch: &Path,
    lineage: Option<SnapshotLineage>,
) -> Result<BackupFile, RestoreError> {
    let path = scratch.join("backup");
    // Closing must not wait for free space on a full disk.
    backend.drain();
    let written = write_backup(backend, file, &path, lineage);
    backend.close();
    written?;
    Ok(BackupFile::open(&path)?)
}

fn write_backup(
    backend: &Backend,
    file: &Path,
    path: &Path,
    lineage: Option<SnapshotLineage>,
) -> Result<(), RestoreError> {
    let rows = backend.export(None)?;
    if rows.position().is_none() {
        let what =
            "the database is empty; the -wal file next to the original was probably not copied";
        return Err(ReadError::content(file, what).into());
    }
    let sink = File::create_new(path).map_err(|error| ReadError::io("making", path, error))?;
    // A restore replaces the membership.
    write(&FrozenState { rows, members: Vec::new(), removed: Vec::new(), lineage }, sink)?;
    Ok(())
}
