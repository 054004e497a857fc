//! The lock that a running etcd holds on its database.

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;

use rustix::fs::FlockOperation;
use rustix::io::Errno;

use super::error::EtcdDirError;

/// Takes the lock that a running etcd has on its database. NFS grants an exclusive lock only on a descriptor that is
/// open for writing, so a read-only database gets the shared lock.
pub(crate) fn lock(path: &Path, database: &Path) -> Result<File, EtcdDirError> {
    let is_read_only =
        |kind| matches!(kind, ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem);
    match File::options().read(true).write(true).open(database) {
        Ok(file) => lock_with(path, database, file, FlockOperation::NonBlockingLockExclusive),
        Err(error) if is_read_only(error.kind()) => lock_shared(path, database),
        Err(error) => Err(EtcdDirError::io("opening", database, error)),
    }
}

/// Keeps etcd from starting, but lets several restores read its files at once.
pub(crate) fn lock_shared(path: &Path, database: &Path) -> Result<File, EtcdDirError> {
    let file =
        File::open(database).map_err(|error| EtcdDirError::io("opening", database, error))?;
    lock_with(path, database, file, FlockOperation::NonBlockingLockShared)
}

fn lock_with(
    path: &Path,
    database: &Path,
    file: File,
    operation: FlockOperation,
) -> Result<File, EtcdDirError> {
    match rustix::fs::flock(&file, operation) {
        Ok(()) => Ok(file),
        Err(Errno::WOULDBLOCK) => Err(EtcdDirError::Running(path.to_owned())),
        Err(error) => Err(EtcdDirError::io("locking", database, error.into())),
    }
}
