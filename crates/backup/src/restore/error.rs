//! Errors of a restore.

use std::path::PathBuf;

use storage::{BackendError, DataDirError};
use thiserror::Error;

use crate::etcd_dir::EtcdDirError;
use crate::format::read::ReadError;
use crate::format::write::WriteError;
use crate::restore::disk_space::DiskSpaceShortage;
use crate::restore::initial_members::InitialClusterError;

/// A restore failed. No data directory was created, and existing files are unchanged.
#[derive(Debug, Error)]
pub enum RestoreError {
    /// The backup cannot be used.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The flags do not describe a valid initial cluster.
    #[error(transparent)]
    InitialCluster(#[from] InitialClusterError),
    /// The data directory is not empty, or cannot be written.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The database cannot be written.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// A copy of a member's database cannot be converted.
    #[error("cannot convert the copied database: {0}")]
    Convert(#[from] WriteError),
    /// An archived member cannot be read.
    #[error("cannot read the archive: {0}")]
    Archive(Box<raft::RecoverError>),
    /// The WAL or raft snapshot next to etcd's database cannot be used.
    #[error(
        "{0}; to restore the database alone, without its WAL and v2 keys, copy it to another directory"
    )]
    EtcdFiles(Box<EtcdDirError>),
    /// There is not enough disk space; nothing was written.
    #[error(
        "not enough disk space: {} needs about {needed_mb} MB, but only {free_mb} MB are free; free some \
         space or choose another disk",
        path.display()
    )]
    NoDiskSpace {
        /// The data directory.
        path: PathBuf,
        /// Estimated space required, in MB.
        needed_mb: u64,
        /// Free space, in MB.
        free_mb: u64,
    },
    /// `--bump-revision` would overflow the revision, a signed 64-bit number.
    #[error(
        "--bump-revision {bump} is too large: adding it to the backup's revision {revision} overflows"
    )]
    Bump {
        /// The requested increase.
        bump: u64,
        /// The revision of the backup.
        revision: i64,
    },
    /// The backups do not hold the revision.
    #[error("the backups do not contain revision {wanted}; the nearest is {found}")]
    RevisionNotFound {
        /// The requested revision.
        wanted: i64,
        /// The revision that the backups reach.
        found: i64,
    },
    /// Only one of `--bump-revision` and `--mark-compacted` was given; etcd requires both.
    #[error("--mark-compacted and a --bump-revision above 0 must be used together")]
    UnpairedBumpFlags,
    /// The WAL directory contains unrelated files.
    #[error("--wal-dir {} is not empty; choose an empty directory", .0.display())]
    WalDirNotEmpty(PathBuf),
}

const MB: u64 = 1_000_000;

impl From<DiskSpaceShortage> for RestoreError {
    fn from(DiskSpaceShortage { path, needed_bytes, free_bytes }: DiskSpaceShortage) -> Self {
        Self::NoDiskSpace { path, needed_mb: needed_bytes.div_ceil(MB), free_mb: free_bytes / MB }
    }
}
