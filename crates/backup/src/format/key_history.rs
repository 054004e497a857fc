//! Reads the keys of a backup at a point in time, without building a data directory.

use crate::format::increment::Change;
use crate::format::read::{BackupFile, ReadError};
use crate::format::source::{PointInTime, Source};

/// The writes and leases that a restore to the same point would put into a data directory.
pub struct KeyHistory<'a>(Source<'a>);

impl<'a> KeyHistory<'a> {
    /// Opens the full backup `file` with the incremental backups of `point`. Reads both once. Blocks.
    ///
    /// # Errors
    /// When a file is damaged, or was written by a later etcd release.
    pub fn open(file: &'a BackupFile, point: &'a PointInTime) -> Result<Self, ReadError> {
        Source::open(file, Some(point)).map(Self)
    }

    /// Every uncompacted put and deletion, in order of revision. The iterators share a file offset, so a call
    /// invalidates the previous iterator.
    ///
    /// # Errors
    /// When a file is damaged.
    pub fn changes(&self) -> Result<impl Iterator<Item = Result<Change, ReadError>>, ReadError> {
        Ok(self.0.rows()?.filter_map(|row| row.map(Change::of).transpose()))
    }

    /// The granted TTL of a lease; `None` if no backup records it.
    pub fn lease_ttl_s(&self, id: i64) -> Option<i64> {
        if self.0.unknown_leases.contains(&id) {
            return None;
        }
        self.0.leases.get(&id).copied()
    }
}
