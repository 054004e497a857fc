//! Database errors.

use std::io;
use std::path::{Path, PathBuf};

use host::files::is_full;
use rusqlite::ffi::{SQLITE_IOERR_SHMSIZE, SQLITE_IOERR_TRUNCATE, SQLITE_IOERR_WRITE};
use thiserror::Error;

use crate::REPLACE_IF_QUORUM;
use crate::history::HistoryFilesError;

/// The database cannot be opened, read or written.
#[derive(Clone, Debug, Error)]
pub enum BackendError {
    /// SQLite or the operating system returned an error.
    #[error("{doing} {}: {reason}", path.display())]
    Io {
        /// The failed operation, for example "opening".
        doing: &'static str,
        /// The affected file.
        path: PathBuf,
        /// The underlying error.
        reason: String,
    },
    /// The disk is full. The write is kept and retried.
    #[error("disk full: cannot write {}; free disk space", path.display())]
    DiskFull {
        /// The file that could not grow.
        path: PathBuf,
    },
    /// The file is not a database of this product, or damaged. It was left untouched.
    #[error("{} is not usable: {reason}; {REPLACE_IF_QUORUM}", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// A description of the problem.
        reason: String,
    },
    /// Written by a newer release.
    #[error("{} has database format {version}, which this release cannot read; upgrade this member", path.display())]
    Version {
        /// The file.
        path: PathBuf,
        /// The database's format version.
        version: i64,
    },
    /// A snapshot stream is damaged, out of order or incomplete.
    #[error("snapshot: {0}")]
    Snapshot(String),
    /// The cleaner has taken the files of a slow snapshot or export away. The database is intact.
    #[error("{}", HistoryFilesError::ReaderEnded)]
    ReaderEnded,
    /// The backend was closed, or stopped after an error that was reported before.
    #[error("the database is closed")]
    Closed,
}

impl From<HistoryFilesError> for BackendError {
    fn from(error: HistoryFilesError) -> Self {
        match error {
            HistoryFilesError::Io { doing, path, source } => Self::io(doing, &path, source),
            HistoryFilesError::DiskFull { path } => Self::DiskFull { path },
            HistoryFilesError::Corrupt { path, offset, reason } => {
                Self::Corrupt { path, reason: format!("{reason} (at byte {offset})") }
            }
            HistoryFilesError::ReaderEnded => Self::ReaderEnded,
            HistoryFilesError::InvalidRow { .. } | HistoryFilesError::Poisoned(_) => {
                Self::io("writing", Path::new("the history"), error)
            }
        }
    }
}

impl BackendError {
    pub(crate) fn io(doing: &'static str, path: &Path, reason: impl ToString) -> Self {
        Self::Io { doing, path: path.to_owned(), reason: reason.to_string() }
    }

    /// Classifies a failed fsync of a new database. NFS reports a full disk only then.
    pub(crate) fn syncing(path: &Path, error: &io::Error) -> Self {
        if host::files::is_full(error) {
            Self::DiskFull { path: path.to_owned() }
        } else {
            Self::io("syncing", path, error)
        }
    }

    /// Classifies an error of SQLite. Must be called on the thread that got the error, before any
    /// other call that can set `errno`.
    pub(crate) fn sqlite(doing: &'static str, path: &Path, error: &rusqlite::Error) -> Self {
        if is_write_without_space(error, &io::Error::last_os_error()) {
            return Self::DiskFull { path: path.to_owned() };
        }
        match error.sqlite_error_code() {
            Some(rusqlite::ErrorCode::DiskFull) => Self::DiskFull { path: path.to_owned() },
            Some(rusqlite::ErrorCode::DatabaseCorrupt | rusqlite::ErrorCode::NotADatabase) => {
                Self::Corrupt { path: path.to_owned(), reason: error.to_string() }
            }
            _ => match error {
                rusqlite::Error::FromSqlConversionFailure(.., reason) => {
                    Self::Corrupt { path: path.to_owned(), reason: reason.to_string() }
                }
                rusqlite::Error::InvalidColumnType(..)
                | rusqlite::Error::IntegralValueOutOfRange(..)
                | rusqlite::Error::Utf8Error(..) => Self::corrupt(path, error),
                _ if is_schema_mismatch(error) => Self::corrupt(path, error),
                _ => Self::io(doing, path, error),
            },
        }
    }

    /// As [`Self::sqlite`], while a database is opened or read. Those statements fit every supported schema, so
    /// when SQLite rejects one ("no such table"), the stored schema is damaged.
    pub(crate) fn sqlite_read(doing: &'static str, path: &Path, error: &rusqlite::Error) -> Self {
        match error {
            rusqlite::Error::SqliteFailure(failure, _)
            | rusqlite::Error::SqlInputError { error: failure, .. }
                if failure.extended_code.get() == rusqlite::ffi::SQLITE_ERROR =>
            {
                Self::corrupt(path, error)
            }
            _ => Self::sqlite(doing, path, error),
        }
    }

    pub(crate) fn corrupt(path: &Path, reason: impl ToString) -> Self {
        Self::Corrupt { path: path.to_owned(), reason: reason.to_string() }
    }
}

/// Whether a statement does not fit the stored schema, whose text has no checksum. SQLite gives most of
/// these errors the same code as a misplaced `COMMIT`, which is no damage, so only the message tells them apart.
fn is_schema_mismatch(error: &rusqlite::Error) -> bool {
    const MESSAGES: [&str; 5] = [
        "no such column",
        "no such table",
        "no such function",
        "values were supplied",
        "NOT NULL constraint failed",
    ];
    match error {
        rusqlite::Error::SqliteFailure(_, Some(text))
        | rusqlite::Error::SqlInputError { msg: text, .. } => {
            MESSAGES.iter().any(|it| text.contains(it))
        }
        _ => false,
    }
}

/// SQLite reports only `ENOSPC` as `SQLITE_FULL`; a write that fails with `EDQUOT` is a plain I/O
/// error to it. The cause is still in `errno`, which is also what `sqlite3_system_errno` returns.
/// A failed fsync stays fatal whatever its cause, because the kernel may have dropped the pages.
fn is_write_without_space(error: &rusqlite::Error, errno: &io::Error) -> bool {
    let code = error.sqlite_extended_error_code();
    matches!(code, Some(SQLITE_IOERR_WRITE | SQLITE_IOERR_TRUNCATE | SQLITE_IOERR_SHMSIZE))
        && is_full(errno)
}

pub(super) fn damaged(column: usize, reason: &str) -> rusqlite::Error {
    rusqlite::Error::FromSqlConversionFailure(column, rusqlite::types::Type::Blob, reason.into())
}

#[cfg(test)]
mod tests {
    use rusqlite::ffi::{self, SQLITE_IOERR_FSYNC};
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn an_exceeded_disk_quota_is_a_full_disk_and_other_io_errors_are_not() {
        for (code, errno, expected) in [
            (SQLITE_IOERR_WRITE, Errno::DQUOT, true),
            (SQLITE_IOERR_WRITE, Errno::IO, false),
            (SQLITE_IOERR_FSYNC, Errno::DQUOT, false),
        ] {
            let error = rusqlite::Error::SqliteFailure(ffi::Error::new(code), None);
            assert_eq!(is_write_without_space(&error, &errno.into()), expected, "{code} {errno}");
        }
    }

    #[test]
    fn fsync_of_a_new_database_reports_a_full_disk() {
        let failed = |errno: Errno| BackendError::syncing(Path::new("1.db"), &errno.into());
        assert!(matches!(failed(Errno::NOSPC), BackendError::DiskFull { .. }));
        assert!(matches!(failed(Errno::IO), BackendError::Io { .. }));
    }
}
