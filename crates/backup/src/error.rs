//! Why no data directory came of a backup.

use std::path::PathBuf;

use storage::{BackendError, DataDirError};
use thiserror::Error;

use crate::founders::FoundersError;
use crate::read::ReadError;
use crate::room::TooSmall;
use crate::write::WriteError;

/// No data directory was made; what was there is as it was.
#[derive(Debug, Error)]
pub enum RestoreError {
    /// The backup cannot be used.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The flags name no cluster.
    #[error(transparent)]
    Founders(#[from] FoundersError),
    /// The place is taken, or the disk refuses.
    #[error(transparent)]
    Place(#[from] DataDirError),
    /// The database cannot be written.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// A copy of a member's database cannot be converted.
    #[error("cannot convert the copied database: {0}")]
    Convert(#[from] WriteError),
    /// The disk has too little room; nothing was begun.
    #[error(
        "{} needs about {needed_mb} MB, and its disk has {free_mb} MB free; free some, or choose another disk",
        path.display()
    )]
    NoRoom {
        /// The data directory.
        path: PathBuf,
        /// What it will take, about.
        needed_mb: u64,
        /// What there is.
        free_mb: u64,
    },
    /// Revisions end at 2^63.
    #[error("--bump-revision {bump} is too much: the backup ends at revision {revision}")]
    Bump {
        /// As it was given.
        bump: u64,
        /// Of the backup.
        revision: i64,
    },
    /// The backups do not hold the revision.
    #[error("the backups do not hold revision {wanted}; the nearest is {found}")]
    Unreached {
        /// As it was asked for.
        wanted: i64,
        /// Where they lead.
        found: i64,
    },
    /// One of the two flags without the other; etcd's rule.
    #[error("--mark-compacted and a --bump-revision above 0 go together: give both, or none")]
    BumpAlone,
    /// The directory for the log holds something else.
    #[error("--wal-dir {} is not empty; choose an empty directory", .0.display())]
    LogPlace(PathBuf),
}

const MB: u64 = 1_000_000;

impl From<TooSmall> for RestoreError {
    fn from(TooSmall { path, needed_bytes, free_bytes }: TooSmall) -> Self {
        Self::NoRoom { path, needed_mb: needed_bytes.div_ceil(MB), free_mb: free_bytes / MB }
    }
}
