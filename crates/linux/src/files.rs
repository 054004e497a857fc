//! Replaces and renames files durably. Tolerates what a file system need not support, and what it adds to a directory
//! by itself.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use rustix::fs::{Advice, fadvise};

/// Ends the name of the temporary file of [`replace`], which a crash can leave behind.
pub const TEMPORARY_SUFFIX: &str = ".new";

/// The recovery directory of ext4, and the snapshot directories of NetApp, btrfs and ZFS.
const SYSTEM_DIRECTORIES: [&str; 4] = ["lost+found", ".snapshot", ".snapshots", ".zfs"];

/// NFS and FUSE rename a file that is deleted while it is open.
const DELETED_FILE_PREFIXES: [&str; 2] = [".nfs", ".fuse_hidden"];

/// Write-back is started after this many bytes.
const WRITE_BACK_BYTES: u64 = 8 << 20;

/// Makes the kernel write a growing file to the disk early, so that its final fsync has little left to do.
#[derive(Debug, Default)]
pub struct WriteBack {
    started_bytes: u64,
}

impl WriteBack {
    /// Call after each write, with the length of the file. Neither waits nor makes anything durable.
    pub fn advance(&mut self, file: &File, file_bytes: u64) {
        if file_bytes - self.started_bytes >= WRITE_BACK_BYTES {
            // For dirty pages, this advice only starts their write-back.
            let _ = fadvise(file, self.started_bytes, None, Advice::DontNeed);
            self.started_bytes = file_bytes;
        }
    }
}

/// Who may access a file that [`replace`] writes. The content is never more widely accessible than the final file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// This mode, less the bits of the process's umask.
    Masked(u32),
    /// Permissions that do not depend on the umask.
    Exact {
        /// The mode. A file system without modes takes it from its mount options instead.
        mode: u32,
        /// The file's group ID; `None` for the group that a new file gets.
        group: Option<u32>,
    },
}

/// Atomically replaces or creates the file `path`. It is durable on return, and a power failure leaves either the old or
/// the new content. The directory must exist, and only one writer at a time may replace a given path. Blocks.
///
/// # Errors
/// If a step fails. The old content is then still in place, unless only the fsync of the directory failed.
pub fn replace(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(TEMPORARY_SUFFIX);
    let temporary = Path::new(&temporary);
    let file = create(temporary, access)?;
    let replaced = fill(file, content, access).and_then(|()| rename(temporary, path));
    // If the removal fails too, the next call removes the file.
    replaced.inspect_err(|_| drop(fs::remove_file(temporary)))
}

/// Replaces a leftover instead of opening it: it may be a symlink, or have another owner or mode.
fn create(path: &Path, access: Access) -> io::Result<File> {
    let (Access::Masked(mode) | Access::Exact { mode, .. }) = access;
    let create = || File::options().write(true).create_new(true).mode(mode).open(path);
    match create() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            fs::remove_file(path).and_then(|()| create())
        }
        outcome => outcome,
    }
}

/// Also closes the file: some FUSE file systems cannot rename an open file.
fn fill(mut file: File, content: &[u8], access: Access) -> io::Result<()> {
    if let Access::Exact { mode, group } = access {
        if group.is_some() {
            fchown(&file, None, group)?;
        }
        unless_refused(file.set_permissions(Permissions::from_mode(mode)))?;
    }
    file.write_all(content)?;
    file.sync_all()
}

/// Renames a file, directory or symlink durably: fsyncs the new directory, then the old one if it is another. The caller
/// must have fsynced the content. Blocks.
///
/// # Errors
/// If the rename or an fsync fails.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    let (old, new) = (directory_of(from), directory_of(to));
    sync_directory(new)?;
    if old == new { Ok(()) } else { sync_directory(old) }
}

/// The directory that holds `path`. Unlike [`Path::parent`], returns `.` for a bare file name.
pub fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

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

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt, symlink};

    use super::*;

    #[test]
    fn replaced_file_has_the_new_content_and_the_exact_mode() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("file");
        replace(&path, b"old and longer", Access::Masked(0o600)).unwrap();
        let created = fs::metadata(&path).unwrap();
        assert_eq!(created.mode() & 0o077, 0);
        replace(&path, b"new", Access::Exact { mode: 0o666, group: Some(created.gid()) }).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o666);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn leftover_symlink_is_not_followed() {
        let directory = tempfile::tempdir().unwrap();
        let [path, leftover, other] =
            ["file", "file.new", "other"].map(|it| directory.path().join(it));
        fs::write(&other, "other").unwrap();
        symlink(&other, leftover).unwrap();
        replace(&path, b"new", Access::Masked(0o600)).unwrap();
        assert_eq!([&path, &other].map(|it| fs::read_to_string(it).unwrap()), ["new", "other"]);
    }

    #[test]
    fn failed_replacement_leaves_no_temporary_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("directory");
        fs::create_dir(&path).unwrap();
        assert!(replace(&path, b"key", Access::Masked(0o600)).is_err());
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn bare_file_name_is_in_the_working_directory() {
        assert_eq!(
            ["a", "b/a", "/a"].map(|it| directory_of(Path::new(it))),
            [".", "b", "/"].map(Path::new)
        );
    }
}
