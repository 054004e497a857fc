//! Errors of importing an etcd data directory.

use std::io;
use std::path::{Path, PathBuf};

use storage::{BackendError, DataDirError};
use store::HistoryError;
use thiserror::Error;

use crate::error::RestoreError;
use crate::read::ReadError;

/// An etcd data directory could not be imported. It is unchanged.
#[derive(Debug, Error)]
pub enum ImportError {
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
    /// The member belongs to a multi-member cluster, which cannot be imported in place.
    #[error(transparent)]
    MultiMember(Box<MultiMember>),
    /// The member was removed, so importing its data would start a second cluster with the same ID.
    #[error(
        "data directory {} holds the outdated data of a member that was removed from its etcd cluster; move it \
         away to join a cluster, or convert its member/snap/db with quorate snapshot restore",
        .0.display()
    )]
    Removed(PathBuf),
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
    /// etcd's database cannot be read, or the new data directory cannot be written.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// Reading a row back from the new database failed.
    #[error(transparent)]
    History(#[from] HistoryError),
}

/// The refusal for a member of a larger cluster, with the command that converts it.
#[derive(Debug, Error)]
#[error(
    "data directory {path} holds the data of {name}, one of the {members} members of an etcd cluster, up to term \
     {term}, index {index}, and is unchanged. Quorate cannot join etcd members: start etcd again and copy the running \
     cluster with quoratectl migrate; or convert the member with the highest term, then index, to a single-member \
     cluster, and add the others to it: quorate snapshot restore {path}/member/snap/db{wal_flag} --skip-hash-check --data-dir NEW \
     --name {name} --initial-cluster {name}={url} --initial-advertise-peer-urls {url}",
    path = path.display(), term = end.0, index = end.1
)]
pub struct MultiMember {
    pub(super) path: PathBuf,
    /// Names a separate WAL directory; otherwise empty.
    pub(super) wal_flag: String,
    pub(super) name: String,
    /// The member's peer URLs, separated by commas.
    pub(super) url: String,
    pub(super) members: usize,
    /// The term and index of the last WAL entry.
    pub(super) end: (u64, u64),
}

impl ImportError {
    pub(super) fn io(doing: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), source }
    }

    pub(super) fn log(path: &Path, what: impl Into<String>) -> Self {
        Self::Log { path: path.to_owned(), what: what.into() }
    }
}

impl From<ReadError> for ImportError {
    fn from(error: ReadError) -> Self {
        Self::Restore(error.into())
    }
}

impl From<DataDirError> for ImportError {
    fn from(error: DataDirError) -> Self {
        Self::Restore(error.into())
    }
}

impl From<BackendError> for ImportError {
    fn from(error: BackendError) -> Self {
        Self::Restore(error.into())
    }
}
