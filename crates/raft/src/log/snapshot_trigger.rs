//! Decides when the log has grown enough for a snapshot and a purge.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;

/// A snapshot is due after this many appended bytes, whatever the number of entries. A snapshot costs one database
/// commit, and a shorter log needs fewer files to be preallocated with zeros.
const BYTES_MAX: u64 = 2 << 20;

/// Counts what was applied and appended since the last snapshot.
pub(crate) struct SnapshotTrigger {
    entries_max: u64,
    due_at_index: AtomicU64,
    bytes: AtomicU64,
    due: Notify,
}

impl SnapshotTrigger {
    /// Due every `entries_max` entries (etcd's `--snapshot-count`) or [`BYTES_MAX`] bytes.
    pub(crate) fn new(entries_max: u64, applied: u64) -> Self {
        Self {
            entries_max,
            due_at_index: AtomicU64::new(applied.saturating_add(entries_max)),
            bytes: AtomicU64::new(0),
            due: Notify::new(),
        }
    }

    /// Records that the entries up to `index` were applied.
    pub(crate) fn applied(&self, index: u64) {
        if index >= self.due_at_index.load(Ordering::Relaxed) {
            self.due.notify_one();
        }
    }

    /// Records that `bytes` were appended to the log.
    pub(crate) fn appended(&self, bytes: u64) {
        if self.bytes.fetch_add(bytes, Ordering::Relaxed) + bytes >= BYTES_MAX {
            self.due.notify_one();
        }
    }

    /// Requests a snapshot now, because disk space is low.
    pub(crate) fn hurry(&self) {
        self.due.notify_one();
    }

    /// Returns when a snapshot is due.
    pub(crate) async fn wait(&self) {
        self.due.notified().await;
    }

    /// Starts counting again.
    pub(crate) fn reset(&self, applied: u64) {
        self.due_at_index.store(applied.saturating_add(self.entries_max), Ordering::Relaxed);
        self.bytes.store(0, Ordering::Relaxed);
    }
}
