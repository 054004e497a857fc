//! A standalone check for v2 keys. Unlike the import, it works on a member of a cluster of any size.

use std::path::Path;

use super::log::{self, EtcdLog};
use super::{EtcdDirError, lock, v2};
use crate::format::read::BackupFile;

/// Whether the newest snapshot of a stopped etcd has keys of the v2 API, or its log writes some.
///
/// # Errors
/// When its etcd runs, or something is missing or damaged.
pub(crate) fn has_v2_keys(path: &Path, wal_dir: Option<&Path>) -> Result<bool, EtcdDirError> {
    let snapshots = path.join("member/snap");
    let database = snapshots.join("db");
    let _lock = lock(path, &database)?;
    let segments = log::segments(wal_dir.unwrap_or(&path.join("member/wal")))?;
    if segments.is_empty() {
        return Err(EtcdDirError::NoLog(path.to_owned()));
    }
    let applied = BackupFile::open(&database)?.applied_index()?;
    if EtcdLog::read(segments, applied, &snapshots)?.has_v2_writes {
        return Ok(true);
    }
    v2::snapshot_has_keys(&snapshots)
        .map_err(|error| EtcdDirError::io("reading", &snapshots, error))
}
