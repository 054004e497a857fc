//! Errors from reading a bolt file.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

use crate::format::PageId;

/// A file cannot be read, or is not a valid bbolt database.
#[derive(Debug, Error)]
pub enum ReadError {
    /// A file operation failed.
    #[error("{doing} {}: {source}", path.display())]
    Io {
        /// The operation that failed, such as "opening".
        doing: &'static str,
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The file has no valid meta page, or its meta page does not match the file size.
    #[error("{} is not a bolt file: {reason}; unpack it if it is compressed, or use another copy", path.display())]
    NotBolt {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// A page is corrupt. Data read before this error is valid.
    #[error("{} is damaged: page {page}: {reason}; use another copy", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The number of the page.
        page: u64,
        /// A description of the damage.
        reason: String,
    },
    /// A bucket contains a nested bucket where a value was expected. etcd never nests buckets.
    #[error("{}: bucket \"{bucket}\" contains nested buckets, which etcd never writes", path.display())]
    Nested {
        /// The file.
        path: PathBuf,
        /// The outer bucket.
        bucket: String,
    },
}

impl ReadError {
    pub(super) fn io(doing: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Io { doing, path: path.to_owned(), source }
    }

    pub(super) fn not_bolt(path: &Path, reason: impl Into<String>) -> Self {
        Self::NotBolt { path: path.to_owned(), reason: reason.into() }
    }

    pub(super) fn damaged(path: &Path, page: PageId, reason: impl Into<String>) -> Self {
        Self::Damaged { path: path.to_owned(), page: page.0, reason: reason.into() }
    }
}
