//! Errors of the history files.

use std::io;
use std::path::{Path, PathBuf};

use store::Revision;
use thiserror::Error;

use crate::REPLACE_IF_QUORUM;

pub(super) type Result<T> = std::result::Result<T, HistoryFilesError>;

/// The history files cannot be opened, read or written.
#[derive(Debug, Error)]
pub enum HistoryFilesError {
    /// The operating system returned an error. If the writer gets it, all its later calls fail.
    #[error("{doing} {}: {source}", path.display())]
    Io {
        /// The failed operation, for example "reading".
        doing: &'static str,
        /// The affected file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The call has changed no row, and can be repeated.
    #[error("the disk of {} is full; free some disk space, or compact", path.display())]
    DiskFull {
        /// The file or directory that could not grow.
        path: PathBuf,
    },
    /// A file that the catalogue lists is missing, short or damaged.
    #[error("history is damaged: {} at byte {offset}: {reason}; {REPLACE_IF_QUORUM}", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The offset of the damaged block, in bytes.
        offset: u64,
        /// The check that failed.
        reason: &'static str,
    },
    /// None of the call's rows was appended.
    #[error("cannot store the row of revision {revision}: {reason}")]
    InvalidRow {
        /// The first invalid row.
        revision: Revision,
        /// The check that failed.
        reason: &'static str,
    },
    /// The cleaner has taken this reader's files away.
    #[error(
        "disk space is low, so a slow snapshot that kept compacted history on disk was ended; free disk space, or retry with a faster connection"
    )]
    ReaderEnded,
    /// An earlier call of the writer has returned [`Self::Io`] with this message.
    #[error("history stopped after an I/O error: {0}")]
    Poisoned(String),
}

impl HistoryFilesError {
    pub(super) fn io(doing: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), source }
    }

    /// For an operation that can be repeated if the disk was full. An fsync of rows cannot: the kernel has dropped their pages.
    pub(super) fn io_or_full(doing: &'static str, path: &Path, source: io::Error) -> Self {
        if host::files::is_full(&source) {
            return Self::DiskFull { path: path.to_owned() };
        }
        Self::io(doing, path, source)
    }
}
