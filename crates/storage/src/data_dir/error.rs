//! Why a data directory cannot be used, each in one line that says what to do.

use std::io;
use std::path::{Path, PathBuf};

use store::MemberId;
use thiserror::Error;

use super::incarnation::Incarnation;
use crate::REPLACE_IF_QUORUM;
use crate::backend::BackendError;
use crate::log::LogError;
use crate::position::LogPosition;

/// The data directory cannot be used.
#[derive(Debug, Error)]
pub enum DataDirError {
    /// The operating system returned an error.
    #[error("{doing} {}: {reason}", path.display())]
    Io {
        /// The failed operation, for example "reading".
        doing: &'static str,
        /// The affected file.
        path: PathBuf,
        /// The underlying error.
        reason: String,
    },
    /// A running process has locked the data directory.
    #[error("data directory {} is in use by another process; stop that process first", path.display())]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// The data directory holds files that do not belong to Quorate.
    #[error("data directory {} {what}", path.display())]
    Foreign {
        /// The directory.
        path: PathBuf,
        /// A description of the directory's contents, and the remedy.
        what: String,
    },
    /// The identity or the pins are damaged.
    #[error(
        "{} is damaged: {reason}; it was left untouched: restore this file; or, {REPLACE_IF_QUORUM}",
        path.display()
    )]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the problem.
        reason: String,
    },
    /// The identity was written by a newer release.
    #[error("{} has a newer format, which this release cannot read; upgrade this member", path.display())]
    Newer {
        /// The file.
        path: PathBuf,
    },
    /// An identity exists and must not be replaced.
    #[error("data directory {} belongs to a member already", path.display())]
    HasIdentity {
        /// The directory.
        path: PathBuf,
    },
    /// The log was to be opened before the identity was written.
    #[error("data directory {} has no member identity yet", path.display())]
    NoIdentity {
        /// The directory.
        path: PathBuf,
    },
    /// The database lacks entries that were purged from the log.
    #[error(
        "database in {} ends at {} but the raft log begins after {purged}: the database was lost or replaced \
         by an older copy; {REPLACE_IF_QUORUM}",
        path.display(),
        held.map_or("nothing".to_owned(), |held| held.to_string())
    )]
    DatabaseBehind {
        /// The directory of the database.
        path: PathBuf,
        /// The position up to which the log was purged.
        purged: LogPosition,
        /// The database's applied position.
        held: Option<LogPosition>,
    },
    /// The disk of `--wal-dir`, or behind a link at `member/wal`, is empty or not mounted.
    #[error(
        "raft log is missing from {}: mount its disk. When that disk is lost: {REPLACE_IF_QUORUM}",
        path.display()
    )]
    LogDiskMissing {
        /// The log's directory.
        path: PathBuf,
    },
    /// The log exists in a different directory than the configured one.
    #[error(
        "the raft log of this member is in {} and not in {}: restore the previous --wal-dir, or stop the \
         member, move the log and leave a symbolic link in its place",
        is.display(), wanted.display()
    )]
    LogElsewhere {
        /// The log's actual directory.
        is: PathBuf,
        /// The configured directory.
        wanted: PathBuf,
    },
    /// The log cannot be opened.
    #[error(transparent)]
    Log(LogError),
    /// The database cannot be copied.
    #[error(transparent)]
    Database(BackendError),
}

impl DataDirError {
    pub(super) fn io(doing: &'static str, path: &Path, error: &io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), reason: error.to_string() }
    }
}

/// A peer's incarnation is not accepted.
#[derive(Debug, Error)]
pub enum PinMismatch {
    /// Another one is pinned: the member's disk was lost or exchanged. The caller receives the message, which therefore
    /// must not have the pinned incarnation: whoever knows it can connect as that member.
    #[error(
        "member {member} now uses a different data directory (incarnation {offered}); remove \
         that member and add it again"
    )]
    Different {
        /// The peer.
        member: MemberId,
        /// The incarnation that the peer presents now.
        offered: Incarnation,
    },
    /// The pin could not be made durable, so it does not count.
    #[error(transparent)]
    NotSaved(#[from] DataDirError),
}

impl From<LogError> for DataDirError {
    fn from(error: LogError) -> Self {
        Self::Log(error)
    }
}

impl From<BackendError> for DataDirError {
    fn from(error: BackendError) -> Self {
        Self::Database(error)
    }
}
