//! Why a backup was not made, or cannot be used.

use std::io::{self, Write};

use client::CallError;
use thiserror::Error;

/// A backup error. Only `Damaged` is evidence about a backup: an unreachable store does not mean that one is missing.
#[derive(Debug, Error)]
pub enum Error {
    /// The backup store is unreachable or rejected a request.
    #[error("{0}")]
    Store(Problem),
    /// The environment has no credentials for the bucket.
    #[error("{0}")]
    Credentials(Problem),
    /// An age key is missing, malformed or wrong.
    #[error("{0}")]
    Key(Problem),
    /// An object is missing, or is not what was written.
    #[error("backup {id:016x} is damaged: {reason}")]
    Damaged {
        /// The ID of the damaged backup.
        id: u64,
        /// The kind of damage.
        reason: String,
    },
    /// The cluster is unreachable or rejected a request.
    #[error(transparent)]
    Cluster(#[from] CallError),
    /// A local file cannot be written or read.
    #[error("cannot use a temporary file: {0} (see --spool-dir)")]
    Local(#[from] io::Error),
    /// A snapshot cannot be read.
    #[error(transparent)]
    Read(#[from] crate::format::read::ReadError),
    /// Anything else, with its remedy.
    #[error("{0}")]
    Other(String),
}

/// An error whose remedy depends on the caller's settings, so that the charm and `quorate boot` can give their own.
#[derive(Debug, Error)]
#[error("{cause}; {remedy}")]
pub struct Problem {
    /// What is wrong.
    pub cause: String,
    /// What to do, in terms of quoratectl's flags and variables.
    pub remedy: &'static str,
}

/// Prints a line on stderr, ignoring errors, so that backups continue if stderr is closed.
pub fn note(text: impl AsRef<str>) {
    let _ = writeln!(io::stderr(), "{}", text.as_ref());
}
