//! What the names and sizes of a member's database files reveal. No file is opened, so the member may run.

use std::fs::{self, DirEntry};
use std::io;
use std::path::Path;

use crate::model::error::FileError;

/// The database's directory, below the data directory.
const DATABASE: &str = "member/snap";

/// See [`health::has_history_files`]. False without a database.
pub(crate) fn has_history_files(data_dir: &Path) -> Result<bool, FileError> {
    let directory = data_dir.join(DATABASE);
    let entries = entries(&directory).map_err(FileError::of("read", &directory))?;
    let names = Vec::from_iter(entries.iter().map(DirEntry::file_name));
    Ok(health::has_history_files(&Vec::from_iter(names.iter().filter_map(|name| name.to_str()))))
}

/// The size of the history files beside a database of an earlier release, which changes while the member converts that
/// database. `None` if there is nothing to convert, or a file cannot be inspected.
pub(crate) fn converted_bytes(data_dir: &Path) -> Option<u64> {
    if has_history_files(data_dir).ok()? {
        return None;
    }
    let mut bytes = 0;
    for directory in entries(&data_dir.join(DATABASE)).ok()? {
        if !directory.path().is_dir() {
            continue;
        }
        // A file may be renamed meanwhile.
        let files = entries(&directory.path()).ok()?;
        bytes += files.iter().flat_map(DirEntry::metadata).map(|file| file.len()).sum::<u64>();
    }
    Some(bytes)
}

/// A missing directory has no entries.
fn entries(directory: &Path) -> io::Result<Vec<DirEntry>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        listing => listing?.collect(),
    }
}
