//! What follows from the log that was applied: alarms, room, compactions.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use api::etcdserverpb::{AlarmMember, AlarmType};
use parking_lot::Mutex;
use store::{MemberId, SharedStore, WHOLE_CLUSTER};
use tokio::sync::{Notify, watch};

use super::compaction_hashes::CompactionHashes;

/// What etcd says of an empty database: four pages.
const EMPTY_BYTES: u64 = 16 << 10;

/// Facts that follow from the log, kept where a call can read them without a lock.
#[derive(Debug)]
pub struct AppliedState {
    out_of_space: AtomicBool,
    corrupt: AtomicBool,
    /// This member's history has forked from the cluster's, so the alarm that names it never reaches it.
    forked: AtomicBool,
    disk_has_room: AtomicBool,
    /// How many alarms stand; tells of every change of them.
    pub alarms: watch::Sender<usize>,
    /// Cluster version or downgrade have changed; wakes the task that decides the next step.
    pub version: Notify,
    bytes_in_use: AtomicU64,
    /// Wakes the task that takes the alarm back.
    pub room: Notify,
    /// Held while the alarms are looked at and what they mean is written down: of two looks at once,
    /// the earlier one must not write last.
    refreshing: Mutex<()>,
    /// The revision history was given up to; wakes the task that removes the rows.
    pub compacted: watch::Sender<i64>,
    /// The revision up to which the rows are gone.
    removed: watch::Sender<i64>,
    /// What compactions have found.
    pub hashes: CompactionHashes,
}

impl Default for AppliedState {
    fn default() -> Self {
        Self {
            out_of_space: AtomicBool::new(false),
            corrupt: AtomicBool::new(false),
            forked: AtomicBool::new(false),
            disk_has_room: AtomicBool::new(true),
            alarms: watch::Sender::new(0),
            version: Notify::new(),
            bytes_in_use: AtomicU64::new(0),
            room: Notify::new(),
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

    /// The alarm CORRUPT is on for this member or for the whole cluster.
    pub fn is_corrupt(&self) -> bool {
        self.corrupt.load(Ordering::Relaxed) || self.forked.load(Ordering::Relaxed)
    }

    /// Fences this member after a fork, with the same effect as a CORRUPT alarm, or lifts the fence.
    pub fn set_forked(&self, is_forked: bool) {
        self.forked.store(is_forked, Ordering::Relaxed);
    }

    /// Whether log and database could still grow when the disk was last looked at.
    pub fn disk_has_room(&self) -> bool {
        self.disk_has_room.load(Ordering::Relaxed)
    }

    /// Notes what a look at the disk came to, and logs a change.
    pub fn note_room_on_disk(&self, has_room: bool) {
        if self.disk_has_room.swap(has_room, Ordering::Relaxed) == has_room {
            return;
        }
        if has_room {
            tracing::info!("there is room on the disk again");
        } else {
            tracing::error!(
                "the disk is full: writes are refused here; free space or enlarge the disk"
            );
        }
    }

    /// Bytes of all reachable rows, as of the last applied batch.
    pub fn bytes_in_use(&self) -> u64 {
        self.bytes_in_use.load(Ordering::Relaxed)
    }

    /// The same as clients are told it, with what a database takes that holds nothing: as in etcd it
    /// is never zero, which JSON leaves out, and clients miss the field.
    pub fn size_in_use(&self) -> u64 {
        EMPTY_BYTES + self.bytes_in_use()
    }

    /// Says that the rows up to a compaction are gone.
    pub fn rows_removed(&self, revision: i64) {
        self.removed.send_if_modified(|removed| {
            let newer = revision > *removed;
            *removed = (*removed).max(revision);
            newer
        });
    }

    /// Waits until the rows up to a compaction are gone.
    pub async fn removed_up_to(&self, revision: i64) {
        // The sender lives as long as this value.
        let _ = self.removed.subscribe().wait_for(|removed| *removed >= revision).await;
    }

    /// History was given up to a revision; what is heard late takes nothing back.
    pub fn compacted_up_to(&self, revision: i64) {
        self.compacted.send_modify(|compacted| *compacted = (*compacted).max(revision));
    }

    /// Looks at the alarms that stand, as the member `own` has them, and at the bytes in use.
    pub fn refresh(&self, store: &SharedStore, own: MemberId) {
        let _alone = self.refreshing.lock();
        let alarms = store.read(|store| store.alarms());
        let is_full = alarms.iter().any(|alarm| alarm.alarm == AlarmType::Nospace as i32);
        self.out_of_space.store(is_full, Ordering::Relaxed);
        let is_corrupt = alarms.iter().any(|alarm| concerns(alarm, own));
        self.corrupt.store(is_corrupt, Ordering::Relaxed);
        self.alarms.send_replace(alarms.len());
        self.version.notify_one();
        self.weigh(store);
    }

    /// Looks at the bytes in use.
    pub fn weigh(&self, store: &SharedStore) {
        self.bytes_in_use.store(store.read(|store| store.bytes_in_use()), Ordering::Relaxed);
        if self.is_out_of_space() {
            self.room.notify_one();
        }
    }
}

/// Whether an alarm says that this member must not be believed.
fn concerns(alarm: &AlarmMember, own: MemberId) -> bool {
    alarm.alarm == AlarmType::Corrupt as i32 && [own.0, WHOLE_CLUSTER].contains(&alarm.member_id)
}
