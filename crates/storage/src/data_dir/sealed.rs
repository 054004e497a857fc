//! Small text files that end with a checksum line and are replaced as a whole.

use std::io;
use std::path::Path;

use linux::files::{self, Access};

use super::error::DataDirError;

/// A file that is being written.
pub(super) const UNFINISHED_SUFFIX: &str = files::TEMPORARY_SUFFIX;

const CHECKSUM: &str = "checksum ";

/// The longest of these files has one short line for each member that was ever met.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Atomically replaces the file with `text` and its checksum. The file is durable on return, and a power failure
/// leaves either the old or the new content.
pub(super) fn write(path: &Path, text: &str) -> Result<(), DataDirError> {
    let sealed = format!("{text}{CHECKSUM}{:08x}\n", crc32c::crc32c(text.as_bytes()));
    files::replace(path, sealed.as_bytes(), Access::Masked(0o600))
        .map_err(|error| DataDirError::io("writing", path, &error))
}

/// The text without its checksum; `None` when there is no file.
pub(super) fn read(path: &Path) -> Result<Option<String>, DataDirError> {
    let bytes = match bounded::read_file(path, FILE_BYTES_MAX) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) if bounded::is_too_large(&error) => {
            return Err(DataDirError::Damaged { path: path.to_owned(), reason: error.to_string() });
        }
        Err(error) => return Err(DataDirError::io("reading", path, &error)),
    };
    unseal(&bytes).map(Some).ok_or_else(|| DataDirError::Damaged {
        path: path.to_owned(),
        reason: "its checksum does not match".to_owned(),
    })
}

fn unseal(bytes: &[u8]) -> Option<String> {
    let sealed = std::str::from_utf8(bytes).ok()?.strip_suffix('\n')?;
    let (text, checksum) = sealed.rsplit_once(CHECKSUM)?;
    let expected = u32::from_str_radix(checksum, 16).ok()?;
    if crc32c::crc32c(text.as_bytes()) != expected || !text.ends_with('\n') {
        return None;
    }
    Some(text.to_owned())
}

/// Makes names in the directory durable.
pub(super) fn sync_directory(path: &Path) -> Result<(), DataDirError> {
    files::sync_directory(path).map_err(|error| DataDirError::io("syncing", path, &error))
}
