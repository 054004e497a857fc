//! Errors of reading an etcd data directory.

use std::io;
use std::path::{Path, PathBuf};

use storage::BackendError;
use store::HistoryError;
use thiserror::Error;

use crate::format::read::ReadError;

/// An etcd data directory could not be read. It is unchanged.
#[derive(Debug, Error)]
pub enum EtcdDirError {
    /// A file operation failed.
    #[error("{doing} {}: {source}", path.display())]
    Io {
        /// What was tried, "opening" for instance.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A running etcd holds the database lock.
    #[error("data directory {} is in use by a running etcd; stop etcd first", .0.display())]
    Running(PathBuf),
    /// No WAL segments were found.
    #[error(
        "data directory {} holds the data of an etcd member, but not its WAL; pass the --wal-dir that etcd \
         used",
        .0.display()
    )]
    NoLog(PathBuf),
    /// The directory that was named for the WAL has no segments.
    #[error("{} holds no WAL of etcd; check --etcd-wal-dir", .0.display())]
    NoSegments(PathBuf),
    /// The WAL is corrupt.
    #[error(
        "{} is damaged: {what}; start etcd on it once more, or restore a backup (quorate snapshot restore)",
        path.display()
    )]
    Log {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// etcd's database cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The WAL's entries cannot be written to the new database.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// Reading a row back from the new database failed.
    #[error(transparent)]
    History(#[from] HistoryError),
}

impl EtcdDirError {
    pub(super) fn io(doing: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), source }
    }

    pub(super) fn log(path: &Path, what: impl Into<String>) -> Self {
        Self::Log { path: path.to_owned(), what: what.into() }
    }
}
