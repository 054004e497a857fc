//! State derived from applied log entries: alarms, space in use and compactions.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use api::etcdserverpb::AlarmType;
use parking_lot::Mutex;
use store::SharedStore;
use tokio::sync::{Notify, watch};

use crate::member::model::compaction_hashes::CompactionHashes;

/// State derived from applied log entries, which request handlers can read without a lock.
#[derive(Debug)]
pub struct AppliedState {
    out_of_space: AtomicBool,
    /// The number of active alarms; notifies on every alarm change.
    pub alarms: watch::Sender<usize>,
    /// Cluster version or downgrade have changed; wakes the task that decides the next step.
    pub version: Notify,
    bytes_in_use: AtomicU64,
    /// Wakes the task that clears the NOSPACE alarm.
    pub room: Notify,
    /// Wakes the task for quota compaction after each applied batch that leaves at least `near_quota_bytes` in use.
    pub near_quota: Notify,
    near_quota_bytes: AtomicU64,
    /// Serializes `refresh`, so that an older reading of the alarms cannot overwrite a newer one.
    refreshing: Mutex<()>,
    /// The compacted revision; wakes the task that removes the rows.
    pub compacted: watch::Sender<i64>,
    /// The revision up to which the rows are gone.
    removed: watch::Sender<i64>,
    /// The KV hashes of recent compactions.
    pub hashes: CompactionHashes,
}

impl Default for AppliedState {
    fn default() -> Self {
        Self {
            out_of_space: AtomicBool::new(false),
            alarms: watch::Sender::new(0),
            version: Notify::new(),
            bytes_in_use: AtomicU64::new(0),
            room: Notify::new(),
            near_quota: Notify::new(),
            near_quota_bytes: AtomicU64::new(u64::MAX),
            refreshing: Mutex::new(()),
            compacted: watch::Sender::new(0),
            removed: watch::Sender::new(0),
            hashes: CompactionHashes::default(),
        }
    }
}

impl AppliedState {
    /// The alarm NOSPACE is on, on any member.
    pub fn is_out_of_space(&self) -> bool {
        self.out_of_space.load(Ordering::Relaxed)
    }

    /// Bytes of all reachable rows, as of the last applied batch.
    pub fn bytes_in_use(&self) -> u64 {
        self.bytes_in_use.load(Ordering::Relaxed)
    }

    /// Sets the bytes in use from which [`Self::near_quota`] is notified.
    pub fn set_near_quota_bytes(&self, bytes: u64) {
        self.near_quota_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Records that the rows up to a compaction are deleted, or kept only for a running snapshot.
    pub fn rows_removed(&self, revision: i64) {
        self.removed.send_if_modified(|removed| {
            let newer = revision > *removed;
            *removed = (*removed).max(revision);
            newer
        });
    }

    /// Whether a compaction has rows that are not deleted yet.
    pub fn has_rows_to_remove(&self) -> bool {
        *self.compacted.borrow() > *self.removed.borrow()
    }

    /// Waits for [`Self::rows_removed`] with at least this revision.
    pub async fn removed_up_to(&self, revision: i64) {
        // The sender lives as long as this value.
        let _ = self.removed.subscribe().wait_for(|removed| *removed >= revision).await;
    }

    /// Advances the compacted revision. A late, lower value is ignored.
    pub fn compacted_up_to(&self, revision: i64) {
        self.compacted.send_modify(|compacted| *compacted = (*compacted).max(revision));
    }

    /// Rereads the active alarms and the bytes in use.
    pub fn refresh(&self, store: &SharedStore) {
        let _alone = self.refreshing.lock();
        let alarms = store.read(|store| store.alarms());
        let is_full = alarms.iter().any(|alarm| alarm.alarm == AlarmType::Nospace as i32);
        self.out_of_space.store(is_full, Ordering::Relaxed);
        self.alarms.send_replace(alarms.len());
        self.version.notify_one();
        self.refresh_size(store);
    }

    /// Rereads the bytes in use.
    pub fn refresh_size(&self, store: &SharedStore) {
        let bytes = store.read(|store| store.bytes_in_use());
        self.bytes_in_use.store(bytes, Ordering::Relaxed);
        if bytes >= self.near_quota_bytes.load(Ordering::Relaxed) {
            self.near_quota.notify_one();
        }
        if self.is_out_of_space() {
            self.room.notify_one();
        }
    }
}
