//! Why nothing was done with the files of a member.

use std::path::PathBuf;

use storage::{BackendError, DataDirError};
use thiserror::Error;

use crate::read::ReadError;

/// The files are as they were.
#[derive(Debug, Error)]
pub enum OfflineError {
    /// etcd's database cannot be used.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// One of its pages is damaged.
    #[error(transparent)]
    Page(#[from] bolt::ReadError),
    /// Its copy cannot be written.
    #[error("the new database cannot be written, the old one is unchanged: {0}")]
    Write(#[from] bolt::WriteError),
    /// Our data directory is in use, or cannot be used.
    #[error(transparent)]
    Place(#[from] DataDirError),
    /// Our database cannot be used.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// Our store has no answer.
    #[error(transparent)]
    Store(#[from] store::ReadError),
    /// The revision is compacted, or yet to come.
    #[error("{0}")]
    Revision(api::Error),
    /// Another process has the lock.
    #[error("{} is in use; stop its member, or ask that through --endpoints", .0.display())]
    InUse(PathBuf),
    /// There is no database below it.
    #[error("{} is no data directory: it has no database in member/snap", .0.display())]
    NoDatabase(PathBuf),
    /// Only etcd's format has what is asked for.
    #[error("{} is a data directory of Quorate, not of etcd; snapshot save makes a file in etcd's format", .0.display())]
    NotOfEtcd(PathBuf),
    /// There is no bucket of that name.
    #[error("there is no bucket {0:?}; list-bucket names them")]
    NoBucket(String),
    /// The copy would not fit.
    #[error(
        "the new database needs about {needed_mb} MB beside the old one, and the disk has {free_mb} MB free; free some"
    )]
    NoRoom {
        /// What it will take, about.
        needed_mb: u64,
        /// What there is.
        free_mb: u64,
    },
}
