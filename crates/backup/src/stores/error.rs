//! Why a backup was not made, or cannot be used.

use std::fmt;
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

use client::CallError;
use thiserror::Error;

use crate::support::size::size;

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
    /// A backup does not fit on a local disk.
    #[error("{0}")]
    DiskSpace(SpaceShortage),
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

/// A file that does not fit beside the disk space that must stay free.
#[derive(Debug)]
pub struct SpaceShortage {
    pub(super) directory: PathBuf,
    pub(super) needed_bytes: u64,
    pub(super) free_bytes: u64,
    pub(super) reserved_bytes: u64,
}

impl Error {
    /// Whether more space on a local disk is the remedy.
    pub fn is_lack_of_space(&self) -> bool {
        match self {
            Self::DiskSpace(_) => true,
            Self::Local(error) => {
                matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
            }
            _ => false,
        }
    }
}

impl SpaceShortage {
    pub(super) fn missing_bytes(&self) -> u64 {
        self.needed_bytes.saturating_add(self.reserved_bytes).saturating_sub(self.free_bytes)
    }
}

impl fmt::Display for SpaceShortage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (needed, free) = (size(self.needed_bytes), size(self.free_bytes));
        let place = self.directory.display();
        write!(out, "not enough disk space: the backup needs {needed} in {place}")?;
        write!(out, ", which has {free} free")?;
        if self.reserved_bytes > 0 {
            write!(out, " and must keep {} (--min-free-bytes)", size(self.reserved_bytes))?;
        }
        write!(out, "; free some space or choose another disk")
    }
}

/// Prints a line on stderr, ignoring errors, so that backups continue if stderr is closed.
pub fn note(text: impl AsRef<str>) {
    let _ = writeln!(io::stderr(), "{}", text.as_ref());
}
