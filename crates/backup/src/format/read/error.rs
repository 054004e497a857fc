//! Errors of reading a backup. Each is one line that includes the remedy.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

/// A file is not a backup, or is corrupt.
#[derive(Debug, Error)]
pub enum ReadError {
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
    /// The file is not an etcd database.
    #[error("{} is not an etcd snapshot: it looks like {file_type}", path.display())]
    Other {
        /// The file.
        path: PathBuf,
        /// The detected file type, and the remedy if there is one.
        file_type: &'static str,
    },
    /// No checksum follows the database.
    #[error(
        "{} has no SHA-256 checksum at its end, so it is truncated or is a copy of a database; for a copy of \
         member/snap/db, pass --skip-hash-check", path.display()
    )]
    MissingChecksum {
        /// The file.
        path: PathBuf,
    },
    /// The checksum does not match the database.
    #[error(
        "{} is damaged: its SHA-256 is {found}, but the stored checksum is {expected}; use another copy",
        path.display()
    )]
    ChecksumMismatch {
        /// The file.
        path: PathBuf,
        /// The SHA-256 stored at the end of the file, in hex.
        expected: String,
        /// The SHA-256 computed from the database, in hex.
        found: String,
    },
    /// An archive cannot be unpacked to one database.
    #[error("cannot unpack {}: {what}", path.display())]
    Archive {
        /// The archive.
        path: PathBuf,
        /// The problem, and the remedy if there is one.
        what: String,
    },
    /// A later etcd release wrote the file.
    #[error(
        "{} has storage version {found}, but this release reads only up to {}; upgrade Quorate, or downgrade that \
         etcd first (etcdctl downgrade enable)", path.display(), api::ETCD_CLUSTER_VERSION
    )]
    StorageVersion {
        /// The file.
        path: PathBuf,
        /// The version in the file.
        found: String,
    },
    /// A page is corrupt, or the file is not a bbolt database.
    #[error(transparent)]
    Bolt(#[from] bolt::ReadError),
    /// The database contains data that etcd would not write.
    #[error("{} is damaged: {what}; use another copy", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// The problem and its location.
        what: String,
    },
}

impl ReadError {
    pub(crate) fn io(doing: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), source }
    }

    pub(crate) fn content(path: &Path, what: impl Into<String>) -> Self {
        Self::Content { path: path.to_owned(), what: what.into() }
    }
}
