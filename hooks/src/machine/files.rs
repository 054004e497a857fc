//! Atomic file operations.

use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::Path;
use std::{fs, io};

use crate::model::error::FileError;

/// Maximum size of a text file that a hook reads: settings, unit files, certificates and stored state.
const TEXT_BYTES_MAX: u64 = 16 << 20;

/// Mode of a file that only root may read.
pub const PRIVATE_MODE: u32 = 0o600;
/// Mode of a file that the member's account reads.
pub const MEMBER_MODE: u32 = 0o640;
/// Mode of a world-readable file.
pub const PUBLIC_MODE: u32 = 0o644;
/// Mode of a script that every user may run.
pub const PROGRAM_MODE: u32 = 0o755;

/// Reads a text file; `None` if it does not exist.
///
/// # Errors
///
/// When the file exists and cannot be read.
pub fn read(path: &Path) -> Result<Option<String>, FileError> {
    match bounded::read_text(path, TEXT_BYTES_MAX) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(FileError::of("read", path)(error)),
    }
}

/// True for a text file that can be read and starts with `header`.
pub fn starts_with(path: &Path, header: &str) -> bool {
    read(path).is_ok_and(|text| text.is_some_and(|text| text.starts_with(header)))
}

/// Atomically replaces the file's content with `text` if it differs, and returns whether it did. Creates a missing
/// parent directory.
///
/// # Errors
///
/// When the file cannot be read or written.
pub fn write(path: &Path, text: &str, mode: u32) -> Result<bool, FileError> {
    replace(path, text, mode, false)
}

/// Like [`write()`], but the file belongs to its directory's group from the moment it appears.
pub fn write_for_group(path: &Path, text: &str, mode: u32) -> Result<bool, FileError> {
    replace(path, text, mode, true)
}

fn replace(path: &Path, text: &str, mode: u32, is_for_group: bool) -> Result<bool, FileError> {
    if read(path)?.as_deref() == Some(text) {
        return Ok(false);
    }
    let folder = linux::files::directory_of(path);
    let written = fs::create_dir_all(folder).and_then(|()| {
        let group = is_for_group.then_some(fs::metadata(folder)?.gid());
        linux::files::replace(path, text.as_bytes(), linux::files::Access::Exact { mode, group })
    });
    written.map(|()| true).map_err(FileError::of("write", path))
}

/// Renames a file or directory durably.
///
/// # Errors
///
/// When the rename or the fsync fails.
pub fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    linux::files::rename(from, to).map_err(FileError::of("rename", from))
}

/// Creates a directory that only its owner can enter, unless it exists.
///
/// # Errors
///
/// When the directory cannot be created.
pub fn make_private_folder(path: &Path) -> Result<(), FileError> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(FileError::of("make", path))
}

/// Removes a file or directory tree. A missing path is not an error.
///
/// # Errors
///
/// When the path exists and cannot be removed.
pub fn remove(path: &Path) -> Result<(), FileError> {
    let removed = match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) => Err(error),
    };
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(FileError::of("remove", path)(error))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_is_written_once_and_with_its_mode() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a/b/member.env");
        assert_eq!(read(&path).unwrap(), None);
        assert!(write(&path, "X=1\n", 0o640).unwrap());
        assert!(!write(&path, "X=1\n", 0o640).unwrap());
        assert!(write(&path, "X=2\n", 0o640).unwrap());
        assert_eq!(read(&path).unwrap().as_deref(), Some("X=2\n"));
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o640);
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 1);
    }

    #[test]
    fn removing_a_missing_file_succeeds() {
        let dir = tempfile::tempdir().unwrap();
        remove(&dir.path().join("none")).unwrap();
        fs::create_dir_all(dir.path().join("a/b")).unwrap();
        remove(&dir.path().join("a")).unwrap();
        assert!(!dir.path().join("a").exists());
    }
}
