//! Opening a database file that was copied out of a data directory.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::stored::copy_database;
use super::{Backend, FIRST_NUMBER};
use crate::backend::error::BackendError;
use crate::backend::files;
use crate::backend::schema;
use crate::backend::sqlite::pread;
use crate::backend::state::options::BackendOptions;

impl Backend {
    /// Whether `path` is a regular file that begins like a member's database.
    pub fn is_database_file(path: &Path) -> bool {
        let mut start = [0; files::SQLITE_START.len()];
        path.is_file()
            && fs::File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
            && start == files::SQLITE_START
    }

    /// Copies `file`, its write-ahead file `<file>-wal` if there is one, and its history files into the empty directory
    /// `scratch`, verifies the copy and opens it. The originals are not changed. Blocks.
    ///
    /// # Errors
    /// When a file cannot be copied, or the database is damaged, newer, or of another product.
    pub fn open_copy(file: &Path, scratch: &Path) -> Result<Self, BackendError> {
        let history = history_beside(file)?;
        copy_database(file, history.as_deref(), scratch, FIRST_NUMBER)?;
        let copy = files::state_path(scratch, FIRST_NUMBER);
        // A file that was copied while its member wrote to it can mix pages of two states.
        let reader = schema::open_reader(&copy)?;
        let check = move || reader.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0));
        let verdict: String = pread::unless_a_read_fails(check)
            .map_err(|error| BackendError::sqlite("verifying", file, &error))?;
        if verdict != "ok" {
            let reason = verdict.replace('\n', " ");
            return Err(BackendError::Corrupt { path: file.to_owned(), reason });
        }
        Self::open(BackendOptions::new(scratch))
    }
}

/// The history directory that belongs to `file`. An older format needs none.
fn history_beside(file: &Path) -> Result<Option<PathBuf>, BackendError> {
    if files::has_older_format(file)? {
        return Ok(None);
    }
    let number = file.file_name().and_then(|name| files::state_number(name.to_str()?));
    let history = number.map(|it| files::history_path(linux::files::directory_of(file), it));
    history.filter(|history| history.is_dir()).map(Some).ok_or_else(|| {
        let reason = "the file alone has no keys; copy state-N.db together with the directory history-N \
                      beside it, and keep both names";
        BackendError::io("restoring from", file, reason)
    })
}
