//! The etcdutl operations on a stopped member's files. All functions block.
//!
//! - [`database`]: reads the buckets of etcd's database or a backup; [`hash`]: computes its hashes
//! - [`defrag`]: defragments etcd's database
//! - [`own`]: hashes and defragments Quorate data directories

mod database;
mod defrag;
mod error;
mod hash;
mod own;

use std::path::Path;

pub use database::{Database, Pair};
pub use error::OfflineError;
pub use store::HashKv;

use crate::format::read::ReadError;
use crate::support::owner::Owner;

/// Gives the free pages of a data directory, etcd's or ours, back to the file system.
///
/// # Errors
/// When the member is running, the database is corrupt, or a write fails. The data is unchanged.
pub fn defragment(data_dir: &Path) -> Result<(), OfflineError> {
    owner(data_dir)?.run(|| {
        if own::is_quorate_dir(data_dir) {
            own::defragment(data_dir)
        } else {
            defrag::defragment(data_dir)
        }
    })
}

/// Computes the HashKV response of a member with this file or data directory. Revision 0 means the newest.
///
/// # Errors
/// When its member runs, it is damaged, or it does not have the revision.
pub fn hash_kv(path: &Path, revision: i64) -> Result<HashKv, OfflineError> {
    if own::is_quorate_dir(path) {
        // Opening the database creates files next to it.
        return owner(path)?.run(|| own::hash_kv(path, revision));
    }
    Database::open(path)?.hash_kv(revision)
}

fn owner(data_dir: &Path) -> Result<Owner, ReadError> {
    Owner::of(&data_dir.join("member")).map_err(|error| ReadError::io("opening", data_dir, error))
}
