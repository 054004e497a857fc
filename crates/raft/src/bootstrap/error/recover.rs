//! The errors of a recovery or a restore.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// Why a data directory cannot be recovered. Each variant displays as one line for the operator.
#[derive(Debug, Error)]
pub enum RecoverError {
    /// The directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] storage::DataDirError),
    /// The member's database cannot be used.
    #[error(transparent)]
    Backend(#[from] storage::BackendError),
    /// The member's raft log cannot be used.
    #[error(transparent)]
    Log(#[from] storage::LogError),
    /// Something stored does not have its documented form.
    #[error("the stored raft state cannot be read: {0}")]
    Stored(#[from] io::Error),
    /// The directory contains no member.
    #[error("{} holds no member data; pass the data directory of a surviving member with --data-dir", path.display())]
    NoMember {
        /// The directory.
        path: PathBuf,
    },
    /// The member never received its cluster's membership.
    #[error("the member in {} has not received its cluster's data yet; recover another member", path.display())]
    Empty {
        /// The directory.
        path: PathBuf,
    },
    /// The member had been removed before.
    #[error(
        "the member in {} was removed from its cluster or left it; recover one of the remaining members", path.display()
    )]
    Removed {
        /// The directory.
        path: PathBuf,
    },
    /// Another member has already recovered the cluster.
    #[error(
        "another member has recovered this cluster as cluster {cluster:x}; start this member as \
         before, and it will join the recovered cluster"
    )]
    AlreadyRecovered {
        /// The ID of the recovered cluster.
        cluster: u64,
    },
    /// There is not enough disk space for a copy of the database.
    #[error(
        "not enough disk space in {}: recovery keeps the old data and needs {} MiB more for the new copy", path.display(), missing_bytes.div_ceil(1 << 20)
    )]
    NoDiskSpace {
        /// The directory.
        path: PathBuf,
        /// The number of bytes to free.
        missing_bytes: u64,
    },
}
