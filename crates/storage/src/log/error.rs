//! Raft log errors.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use crate::REPLACE_IF_QUORUM;

/// The log cannot be opened or read.
#[derive(Debug, Error)]
pub enum LogError {
    /// The operating system returned an error.
    #[error("{doing} {}: {source}", path.display())]
    Io {
        /// The failed operation, for example "reading".
        doing: &'static str,
        /// The affected file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// A record that had been synced is damaged or gone. Nothing was changed on disk.
    #[error(
        "raft log is damaged: {} at byte {offset}: {reason}; the files were left untouched; {REPLACE_IF_QUORUM}",
        path.display()
    )]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The offset of the corruption in the file, in bytes.
        offset: u64,
        /// A description of the corruption.
        reason: String,
    },
    /// The directory was expected to hold a log and holds none.
    #[error(
        "raft log is missing from {}: this member had one, so its disk lost data; {REPLACE_IF_QUORUM}",
        directory.display()
    )]
    Missing {
        /// The directory where the log was expected.
        directory: PathBuf,
    },
    /// Written by a newer release.
    #[error("{} has log format {version}, which this release cannot read; upgrade this member", path.display())]
    Version {
        /// The file.
        path: PathBuf,
        /// The format version that was found.
        version: u32,
    },
    /// An earlier write or sync failed; nothing was written since.
    #[error("raft log stopped after a failed write: {0}")]
    Poisoned(String),
}

impl LogError {
    pub(super) fn io(doing: &'static str, path: impl Into<PathBuf>, source: io::Error) -> Self {
        Self::Io { doing, path: path.into(), source }
    }
}
