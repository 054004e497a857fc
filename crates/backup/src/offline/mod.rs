//! What etcdutl does with the files of a member that is stopped. Everything here blocks.
//!
//! - [`database`]: etcd's database or a backup, bucket by bucket; [`hash`]: its hashes
//! - [`defrag`]: etcd's database, written anew
//! - [`own`]: our data directories

mod database;
mod defrag;
mod error;
mod hash;
mod own;

use std::path::Path;

pub use database::{Database, Pair};
pub use error::OfflineError;
pub use store::HashKv;

/// Gives the free pages of a data directory, etcd's or ours, back to the file system.
///
/// # Errors
/// When its member runs, it is damaged, or the disk refuses; the data are as they were.
pub fn defragment(data_dir: &Path) -> Result<(), OfflineError> {
    match own::is_at(data_dir) {
        true => own::defragment(data_dir),
        false => defrag::defragment(data_dir),
    }
}

/// What a member with this file or data directory answers to HashKV; revision 0 is the newest.
///
/// # Errors
/// When its member runs, it is damaged, or it does not have the revision.
pub fn hash_kv(path: &Path, revision: i64) -> Result<HashKv, OfflineError> {
    match own::is_at(path) {
        true => own::hash_kv(path, revision),
        false => Database::open(path)?.hash_kv(revision),
    }
}
