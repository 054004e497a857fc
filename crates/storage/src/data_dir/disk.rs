//! File system operations that know nothing about members: listing, locking and detecting mounts.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::FlockOperation;

use super::error::DataDirError;

/// Mode of the directories created here. Keys and values must not be readable by other users.
pub(super) const PRIVATE: u32 = 0o700;

pub(super) fn is_there(path: &Path) -> Result<bool, DataDirError> {
    match fs::symlink_metadata(path) {
        Ok(_) => Ok(true),
        Err(error) if is_absence(&error) => Ok(false),
        Err(error) => Err(DataDirError::io("reading", path, &error)),
    }
}

pub(super) fn names(path: &Path) -> Result<Vec<String>, DataDirError> {
    let at = |error: io::Error| DataDirError::io("reading", path, &error);
    match fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| Ok(entry.map_err(at)?.file_name().to_string_lossy().into_owned()))
            .collect(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(at(error)),
    }
}

/// Whether the error proves that the file does not exist. Other errors say nothing about that.
pub(super) fn is_absence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound)
}

/// Whether `path` is, or links to, a mount point or a btrfs subvolume.
pub(super) fn is_mount(path: &Path) -> bool {
    path.is_dir() && !is_same(path, &path.join(".."))
}

/// Whether a file can be renamed from one directory to the other.
pub(super) fn is_same(one: &Path, other: &Path) -> bool {
    let device = |path: &Path| fs::metadata(path).map(|found| found.dev());
    if matches!((device(one), device(other)), (Ok(one), Ok(other)) if one != other) {
        return false;
    }
    // A bind mount has the same device. Renaming `.` always fails, but Linux compares the mounts first.
    let probe = fs::rename(one.join("."), other.join("."));
    !probe.is_err_and(|error| error.kind() == io::ErrorKind::CrossesDevices)
}

pub(super) fn lock(directory: &Path, path: &Path) -> Result<fs::File, DataDirError> {
    let file = fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
        .map_err(|error| DataDirError::io("opening", path, &error))?;
    take_lock(file, directory, path)
}

pub(super) fn take_lock(
    file: fs::File,
    directory: &Path,
    path: &Path,
) -> Result<fs::File, DataDirError> {
    let in_use = || DataDirError::InUse { path: directory.to_owned() };
    match rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => {}
        Err(rustix::io::Errno::WOULDBLOCK) => return Err(in_use()),
        Err(rustix::io::Errno::NOLCK | rustix::io::Errno::NOSYS | rustix::io::Errno::OPNOTSUPP) => {
            let reason = "the file system provides no locks; enable them (on NFS, start rpc.statd or mount with \
                          local_lock=flock)";
            return Err(DataDirError::io("locking", path, &io::Error::other(reason)));
        }
        Err(error) => return Err(DataDirError::io("locking", path, &error.into())),
    }
    // The previous holder may have archived the member, including the lock file, in the meantime. A lock on the
    // archived file excludes no other process.
    let at = |error: io::Error| DataDirError::io("locking", path, &error);
    let locked = file.metadata().map_err(at)?;
    match fs::metadata(path) {
        Ok(found) if (found.dev(), found.ino()) == (locked.dev(), locked.ino()) => Ok(file),
        Ok(_) => Err(in_use()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(in_use()),
        Err(error) => Err(at(error)),
    }
}
