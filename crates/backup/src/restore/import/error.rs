//! Errors of importing an etcd data directory.

use std::path::PathBuf;

use storage::DataDirError;
use thiserror::Error;

use crate::etcd_dir::EtcdDirError;
use crate::format::read::ReadError;
use crate::restore::error::RestoreError;

/// An etcd data directory could not be imported. It is unchanged.
#[derive(Debug, Error)]
pub enum ImportError {
    /// etcd is running, or its files are missing or damaged.
    #[error(transparent)]
    Source(#[from] EtcdDirError),
    /// The member belongs to a multi-member cluster, which cannot be imported in place.
    #[error(transparent)]
    MultiMember(Box<MultiMember>),
    /// The member was removed, so importing its data would start a second cluster with the same ID.
    #[error(
        "data directory {} holds the outdated data of a member that was removed from its etcd cluster; move it \
         away to join a cluster, or convert its member/snap/db with quorate snapshot restore",
        .0.display()
    )]
    Removed(PathBuf),
    /// etcd's database cannot be read, or the new data directory cannot be written.
    #[error(transparent)]
    Restore(#[from] RestoreError),
}

/// The refusal for a member of a larger cluster, with the command that converts it.
#[derive(Debug, Error)]
#[error(
    "data directory {path} holds the data of {name}, one of the {members} members of an etcd cluster, up to term \
     {term}, index {index}, and is unchanged. Quorate cannot join etcd members: start etcd again and copy the running \
     cluster with quoratectl migrate; or convert the member with the highest term, then index, to a single-member \
     cluster, and add the others to it: quorate snapshot restore {path}/member/snap/db{wal_flag} --skip-hash-check --data-dir NEW \
     --name {name} --initial-cluster {name}={url} --initial-advertise-peer-urls {url}",
    path = path.display(), term = end.0, index = end.1
)]
pub struct MultiMember {
    pub(super) path: PathBuf,
    /// Names a separate WAL directory; otherwise empty.
    pub(super) wal_flag: String,
    pub(super) name: String,
    /// The member's peer URLs, separated by commas.
    pub(super) url: String,
    pub(super) members: usize,
    /// The term and index of the last WAL entry.
    pub(super) end: (u64, u64),
}

impl From<ReadError> for ImportError {
    fn from(error: ReadError) -> Self {
        Self::Restore(error.into())
    }
}

impl From<DataDirError> for ImportError {
    fn from(error: DataDirError) -> Self {
        Self::Restore(error.into())
    }
}
