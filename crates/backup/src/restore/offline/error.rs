//! Errors of offline operations on a member's files.

use std::path::PathBuf;

use storage::{BackendError, DataDirError};
use thiserror::Error;

use crate::format::read::ReadError;

/// An offline operation failed. The files are unchanged.
#[derive(Debug, Error)]
pub enum OfflineError {
    /// etcd's database cannot be used.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A page of etcd's database is corrupt.
    #[error(transparent)]
    Page(#[from] bolt::ReadError),
    /// The defragmented copy cannot be written.
    #[error("cannot write the new database (the old one is unchanged): {0}")]
    Write(#[from] bolt::WriteError),
    /// Our data directory is in use, or cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// Our database cannot be used.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// Reading from Quorate's store failed.
    #[error(transparent)]
    Store(#[from] store::ReadError),
    /// The revision is compacted or in the future.
    #[error("{0}")]
    Revision(api::Error),
    /// Another process has the lock.
    #[error("{} is in use; stop its member, or use --endpoints to reach the running member", .0.display())]
    InUse(PathBuf),
    /// The data directory contains no database.
    #[error("{} is not a data directory: it has no database in member/snap", .0.display())]
    NoDatabase(PathBuf),
    /// The operation requires etcd's database format, but this is a Quorate data directory.
    #[error("{} is a Quorate data directory, not an etcd one; use snapshot save to get a file in etcd's format", .0.display())]
    NotEtcdFormat(PathBuf),
    /// An earlier release wrote the database, and no member has converted it yet.
    #[error("{} has the database format of an earlier release; defragment it with that release, or start the member, whose conversion leaves no free pages", .0.display())]
    OlderFormat(PathBuf),
    /// There is no bucket of that name.
    #[error("bucket {0:?} does not exist; see list-bucket")]
    NoBucket(String),
    /// There is not enough disk space for the defragmented copy.
    #[error(
        "not enough disk space: the new database needs about {needed_mb} MB in addition to the old one, but \
         only {free_mb} MB are free; free some space"
    )]
    NoDiskSpace {
        /// Estimated space required, in MB.
        needed_mb: u64,
        /// Free space, in MB.
        free_mb: u64,
    },
}
