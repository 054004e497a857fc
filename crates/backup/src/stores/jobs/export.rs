//! Writes a downloaded chain as one plain snapshot file.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use raft::SnapshotLineage;
use storage::DataDir;

use crate::format::read::BackupFile;
use crate::format::source::PointInTime;
use crate::restore::database_copy::directory_to_backup;
use crate::restore::error::RestoreError;
use crate::restore::initial_members::InitialCluster;
use crate::restore::{Restore, Restored};
use crate::stores::error::Error;
use crate::stores::location::directory::PRIVATE_MODE;
use crate::stores::location::scratch::{TempBackupFile, link};
use crate::support::owner::Owner;
use linux::files::sync_directory;

/// The member of the temporary data directory. No member is ever started there.
const PEER_URL: &str = "http://localhost:2380";

/// Writes the full backup `full` to the new file `output`, which must be an absolute path. With `point`, writes the
/// state at that point instead, and returns what restoring it reported. Blocks.
pub fn export(
    mut full: TempBackupFile,
    point: Option<&PointInTime>,
    output: &Path,
) -> Result<Option<Restored>, Error> {
    let owner = Owner::of(output.parent().unwrap_or(output))
        .map_err(|error| Error::Other(format!("cannot write {}: {error}", output.display())))?;
    // The owner reopens the unnamed downloads.
    owner.take(&File::open(full.path()?)?)?;
    point.map_or(Ok(()), |point| owner.take(&File::open(&point.increments)?))?;
    owner.run(|| write_file(full, point, output))
}

fn write_file(
    mut full: TempBackupFile,
    point: Option<&PointInTime>,
    output: &Path,
) -> Result<Option<Restored>, Error> {
    let failed =
        |error: io::Error| Error::Other(format!("cannot write {}: {error}", output.display()));
    let Some(point) = point else {
        return put_in_place(&full.path()?, output).map(|()| None).map_err(failed);
    };
    // A restore and the member's snapshot writer already agree on every kind of state; a direct conversion would be a
    // third implementation.
    let mut builder = tempfile::Builder::new();
    builder.prefix(".quorate-export-").permissions(Permissions::from_mode(0o700));
    let scratch = builder.tempdir_in(&full.directory)?;
    let data_dir = scratch.path().join("data");
    let other = |error: RestoreError| Error::Other(error.to_string());
    let restored = restore(&full.path()?, point, &data_dir).map_err(other)?;
    let lineage = BackupFile::open(&full.path()?)?.lineage()?;
    drop(full);
    let file = convert(&data_dir, scratch.path(), lineage).map_err(other)?;
    let sum = file.sum(true)?;
    File::options()
        .append(true)
        .open(file.path())
        .and_then(|mut it| it.write_all(&sum))
        .map_err(failed)?;
    put_in_place(file.path(), output).map(|()| Some(restored)).map_err(failed)
}

fn restore(file: &Path, point: &PointInTime, data_dir: &Path) -> Result<Restored, RestoreError> {
    let members = format!("default={PEER_URL}");
    let restore = Restore {
        file: file.to_owned(),
        data_dir: data_dir.to_owned(),
        wal_dir: None,
        initial_members: InitialCluster::parse("default", &members, "etcd-cluster", PEER_URL)?,
        skip_hash_check: false,
        bump_revision: None,
    };
    restore.run_to(Some(point))
}

fn convert(
    data_dir: &Path,
    scratch: &Path,
    lineage: Option<SnapshotLineage>,
) -> Result<BackupFile, RestoreError> {
    directory_to_backup(&DataDir::open(data_dir)?.database_directory(), scratch, lineage)
}

/// Makes `output` appear whole and durably. Never replaces a file.
fn put_in_place(data: &Path, output: &Path) -> io::Result<()> {
    fs::set_permissions(data, Permissions::from_mode(PRIVATE_MODE))?;
    if link(data, output)? {
        return Ok(());
    }
    let directory = output.parent().unwrap_or(output);
    let mut copy = tempfile::NamedTempFile::new_in(directory)?;
    io::copy(&mut File::open(data)?, copy.as_file_mut())?;
    copy.as_file().sync_all()?;
    if let Err(failure) = copy.persist_noclobber(output) {
        if output.symlink_metadata().is_ok() {
            return Err(failure.error);
        }
        // The file system may have neither hard links nor RENAME_NOREPLACE.
        failure.file.persist(output)?;
    }
    sync_directory(directory)
}
