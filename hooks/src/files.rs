//! Atomic file operations.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

/// Maximum size of a text file that a hook reads: settings, unit files, certificates and stored state.
const TEXT_BYTES_MAX: u64 = 16 << 20;

/// A file could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {}: {source}", path.display())]
pub struct FileError {
    /// The failed operation, such as `read` or `write`.
    pub what: &'static str,
    /// The file.
    pub path: PathBuf,
    /// The operating system's error.
    pub source: io::Error,
}

impl FileError {
    /// Returns a function that wraps an I/O error from operation `what` on `path`.
    pub fn of(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self { what, path, source }
    }
}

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

/// Atomically replaces the file's content with `text` if it differs, and returns whether it did. Creates a missing
/// parent directory.
///
/// # Errors
///
/// When the file cannot be read or written.
pub fn write(path: &Path, text: &str, mode: u32) -> Result<bool, FileError> {
    if read(path)?.as_deref() == Some(text) {
        return Ok(false);
    }
    replace(path, text, mode).map_err(FileError::of("write", path))?;
    Ok(true)
}

/// Like [`write`], but the file belongs to its directory's group from the moment it appears.
///
/// # Errors
///
/// When the file cannot be read or written.
pub fn write_for_group(path: &Path, text: &str, mode: u32) -> Result<bool, FileError> {
    if read(path)?.as_deref() == Some(text) {
        return Ok(false);
    }
    let folder = path.parent().unwrap_or(Path::new("/"));
    let group = || -> io::Result<u32> {
        fs::create_dir_all(folder)?;
        Ok(fs::metadata(folder)?.gid())
    };
    let written = group().and_then(|group| replace_for(path, text, mode, Some(group)));
    written.map_err(FileError::of("write", path))?;
    Ok(true)
}

fn replace(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    replace_for(path, text, mode, None)
}

fn replace_for(path: &Path, text: &str, mode: u32, group: Option<u32>) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("/"));
    fs::create_dir_all(folder)?;
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let beside = folder.join(name);
    let mut options = OpenOptions::new();
    let mut file = options.write(true).create(true).truncate(true).mode(mode).open(&beside)?;
    // A temporary file left by a crash keeps its old mode, and the umask may have cleared some bits.
    file.set_permissions(Permissions::from_mode(mode))?;
    if let Some(group) = group {
        fchown(&file, None, Some(group))?;
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&beside, path)?;
    linux::files::sync_directory(folder)
}

/// Renames a file or directory durably.
///
/// # Errors
///
/// When the rename or the fsync fails.
pub fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    let sync = |()| linux::files::sync_directory(to.parent().unwrap_or(to));
    fs::rename(from, to).and_then(sync).map_err(FileError::of("rename", from))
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
