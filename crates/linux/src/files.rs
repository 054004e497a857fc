//! Tolerates what a file system need not support, and what it adds to a directory by itself.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::Path;

/// The recovery directory of ext4, and the snapshot directories of NetApp, btrfs and ZFS.
const SYSTEM_DIRECTORIES: [&str; 4] = ["lost+found", ".snapshot", ".snapshots", ".zfs"];

/// NFS and FUSE rename a file that is deleted while it is open.
const DELETED_FILE_PREFIXES: [&str; 2] = [".nfs", ".fuse_hidden"];

/// Whether a directory entry belongs to the file system. Such an entry is no data, and may be impossible to move.
pub fn is_system_entry(name: &str) -> bool {
    SYSTEM_DIRECTORIES.contains(&name)
        || DELETED_FILE_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Makes the names in a directory durable, if its file system can fsync a directory. Some SMB, FUSE and virtual
/// machine shares cannot.
///
/// # Errors
/// If the directory cannot be opened, or the fsync fails.
pub fn sync_directory(path: &Path) -> io::Result<()> {
    match File::open(path)?.sync_all() {
        Err(error) if is_unsupported(&error) => Ok(()),
        outcome => outcome,
    }
}

/// Accepts a refused `chown` or `chmod`. A file system without owners and modes takes both from its mount options.
///
/// # Errors
/// Any other error of `outcome`.
pub fn unless_refused(outcome: io::Result<()>) -> io::Result<()> {
    match outcome {
        Err(error) if is_unsupported(&error) || error.kind() == ErrorKind::PermissionDenied => {
            Ok(())
        }
        outcome => outcome,
    }
}

/// `EINVAL`, `ENOSYS` or `EOPNOTSUPP`.
fn is_unsupported(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported)
}
