//! Why a backup was not made, or cannot be used.

use std::io;

use client::CallError;
use thiserror::Error;

use crate::failure::{Failure, explained};

/// What went wrong. Only `Damaged` says anything about a backup: no answer is not absence.
#[derive(Debug, Error)]
pub enum Error {
    /// The store does not answer, or refuses.
    #[error("{0}")]
    Store(String),
    /// An object is missing, or is not what was written.
    #[error("backup {id:016x} is damaged: {reason}")]
    Damaged {
        /// The backup.
        id: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// The cluster does not answer, or refuses.
    #[error("{}", explained(.0))]
    Cluster(#[from] CallError),
    /// A local file cannot be written or read.
    #[error("a temporary file cannot be used: {0} (see --spool-dir)")]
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

/// A line on stderr. Backups go on when nobody reads it.
pub fn note(text: impl AsRef<str>) {
    let _ = crate::output::complain(text.as_ref());
}
