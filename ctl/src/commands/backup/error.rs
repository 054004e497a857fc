//! Why a backup was not made, or cannot be used.

use std::io;

use client::CallError;
use thiserror::Error;

use crate::failure::{Failure, explained};

/// A backup error. Only `Damaged` is evidence about a backup: an unreachable store does not mean that one is missing.
#[derive(Debug, Error)]
pub enum Error {
    /// The backup store is unreachable or rejected a request.
    #[error("{0}")]
    Store(String),
    /// An object is missing, or is not what was written.
    #[error("backup {id:016x} is damaged: {reason}")]
    Damaged {
        /// The ID of the damaged backup.
        id: u64,
        /// The kind of damage.
        reason: String,
    },
    /// The cluster is unreachable or rejected a request.
    #[error("{}", explained(.0))]
    Cluster(#[from] CallError),
    /// A local file cannot be written or read.
    #[error("cannot use a temporary file: {0} (see --spool-dir)")]
    Local(#[from] io::Error),
    /// A snapshot cannot be read.
    #[error(transparent)]
    Read(#[from] backup::ReadError),
    /// Anything else, with its remedy.
    #[error("{0}")]
    Other(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Other(error.to_string())
    }
}

/// Prints a line on stderr, ignoring errors, so that backups continue if stderr is closed.
pub fn note(text: impl AsRef<str>) {
    let _ = crate::output::complain(text.as_ref());
}
