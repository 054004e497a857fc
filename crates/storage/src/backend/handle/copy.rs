//! Opening a database file that was copied out of a data directory.

use std::fs;
use std::io::{self, Read};
use std::path::Path;

use super::Backend;
use crate::backend::error::BackendError;
use crate::backend::files::{self, wal_path};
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

    /// Copies `file`, and its write-ahead file `<file>-wal` if there is one, into the empty directory `scratch`,
    /// verifies the copy and opens it. The originals are not changed. Blocks.
    ///
    /// # Errors
    /// When a file cannot be copied, or the database is damaged, newer, or of another product.
    pub fn open_copy(file: &Path, scratch: &Path) -> Result<Self, BackendError> {
        let copy = files::state_path(scratch, 1);
        copy_contents(file, &copy).map_err(|error| BackendError::io("copying", file, error))?;
        let wal = wal_path(file);
        match copy_contents(&wal, &wal_path(&copy)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(BackendError::io("copying", &wal, error));
            }
            _ => {}
        }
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

/// Unlike [`fs::copy`], leaves the copy writable when the original is read-only.
fn copy_contents(from: &Path, to: &Path) -> io::Result<()> {
    bounded::check_regular_file(from, u64::MAX)?;
    io::copy(&mut fs::File::open(from)?, &mut host::files::private().create_new(true).open(to)?)
        .map(drop)
}
