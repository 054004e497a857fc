//! Reads and writes the small text files of the certificate directory.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use linux::files::Access;

use crate::model::failure::{Failure, without_errno};

/// The mode of a file without secrets.
pub const PUBLIC: u32 = 0o644;
/// The mode of a file with a key or a password.
pub const PRIVATE: u32 = 0o600;

/// A certificate, key or settings file has a few KiB.
const BYTES_MAX: u64 = 4 << 20;

/// The text of a file.
///
/// # Errors
/// When the file is missing, unreadable or too large.
pub fn read(path: &Path) -> Result<String, Failure> {
    bounded::text::read(path, BYTES_MAX).map_err(|error| failed("read", path, &error))
}

/// The content of a file that may be binary.
///
/// # Errors
/// When the file is missing, unreadable or too large.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>, Failure> {
    bounded::read_file(path, BYTES_MAX).map_err(|error| failed("read", path, &error))
}

/// The text of a file, or `None` if it is missing.
///
/// # Errors
/// When the file is unreadable or too large.
pub fn read_if_present(path: &Path) -> Result<Option<String>, Failure> {
    if path.try_exists().map_err(|error| failed("read", path, &error))? {
        read(path).map(Some)
    } else {
        Ok(None)
    }
}

/// Writes a file atomically and durably, and creates its directory with mode 0700.
///
/// # Errors
/// When the directory or the file cannot be written.
pub fn replace(path: &Path, content: &str, mode: u32) -> Result<(), Failure> {
    let write = || {
        create_directory(linux::files::directory_of(path))?;
        linux::files::replace(path, content.as_bytes(), Access::Exact { mode, group: None })
    };
    write().map_err(|error| failed("write", path, &error))
}

/// Deletes a file, if it exists.
///
/// # Errors
/// When the file cannot be deleted.
pub fn remove(path: &Path) -> Result<(), Failure> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(failed("delete", path, &error))
        }
        _ => Ok(()),
    }
}

/// Deletes a directory with its content, if it exists.
///
/// # Errors
/// When a file cannot be deleted.
pub fn remove_directory(path: &Path) -> Result<(), Failure> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(failed("delete", path, &error))
        }
        _ => Ok(()),
    }
}

/// Creates a directory and its parents with mode 0700.
pub fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// The error "cannot `verb` `path`".
pub fn failed(verb: &str, path: &Path, error: &io::Error) -> Failure {
    let cause = without_errno(&error.to_string());
    Failure::Other(format!("cannot {verb} {}: {cause}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_file_may_have_a_byte_order_mark() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = "\u{feff}hosts: [a]\r\n";
        for content in [text.into(), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes))]
        {
            std::fs::write(file.path(), content).unwrap();
            assert_eq!(read_if_present(file.path()).unwrap().unwrap(), "hosts: [a]\r\n");
        }
    }
}
