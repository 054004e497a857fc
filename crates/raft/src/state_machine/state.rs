//! The state machine's parts and the trait that openraft drives.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api::etcdserverpb::AlarmType;
use futures::{Stream, StreamExt};
use openraft::OptionalSend;
use openraft::storage::{EntryResponder, RaftStateMachine};
use parking_lot::{Mutex, RwLock};
use storage::Backend;
use store::{MemberId, SharedStore, WHOLE_CLUSTER};
use tokio::sync::Notify;

use super::compact::PendingRowDeletions;
use super::membership::ClusterMembership;
use super::snapshot::{SnapshotBuilder, SnapshotData};
use crate::log::from_position;
use crate::log::snapshot_trigger::SnapshotTrigger;
use crate::log::{EntryLoader, LogReader};
use crate::model::hooks::Hooks;
use crate::model::participation::{Participation, Restriction};
use crate::model::types::{LogId, SnapshotMeta, StoredMembership, TypeConfig};
use crate::state_machine::waiters::Waiters;

/// The state that applying modifies and readers query.
pub(crate) struct MachineState {
    pub(crate) store: Arc<SharedStore>,
    pub(crate) backend: Backend,
    pub(crate) waiters: Waiters,
    pub(crate) hooks: Arc<dyn Hooks>,
    pub(crate) membership: RwLock<ClusterMembership>,
    pub(crate) participation: Arc<Participation>,
    /// Signals that a membership was applied. Holds at most one permit.
    pub(crate) membership_applied: Notify,
    /// Signals that the leader may have membership tasks pending.
    pub(crate) members_to_tend: Notify,
    /// Signals that the lineage may have changed, or that a related cluster has been in contact.
    pub(crate) lineage_to_tend: Notify,
    /// How a store loaded from a snapshot is set up.
    pub(crate) store_options: store::Options,
    /// Held while the store changes, until the change is queued for the database. Writes from other tasks must
    /// neither overtake the apply task's rows nor carry a wrong log position for them.
    pub(super) changing: Mutex<PendingRowDeletions>,
    applied: Mutex<Option<LogId>>,
    /// One more than the applied index, so that 0 is "nothing yet"; read without the lock.
    applied_next: AtomicU64,
    progress: Notify,
    snapshot_trigger: Arc<SnapshotTrigger>,
}

impl MachineState {
    pub(crate) fn new(
        store: Arc<SharedStore>,
        store_options: store::Options,
        backend: Backend,
        waiters: Waiters,
        hooks: Arc<dyn Hooks>,
        membership: ClusterMembership,
        snapshot_trigger: Arc<SnapshotTrigger>,
    ) -> Self {
        let applied = backend.position().map(from_position);
        let machine = Self {
            store,
            backend,
            waiters,
            hooks,
            membership: RwLock::new(membership),
            participation: Arc::default(),
            membership_applied: Notify::new(),
            members_to_tend: Notify::new(),
            lineage_to_tend: Notify::new(),
            store_options,
            changing: Mutex::default(),
            applied: Mutex::new(applied),
            applied_next: AtomicU64::new(applied.map_or(0, |log_id| log_id.index + 1)),
            progress: Notify::new(),
            snapshot_trigger,
        };
        machine.derive_restrictions();
        machine
    }

    /// Derives the restrictions from the CORRUPT alarms and from an operator's choice of an older cluster. Called before
    /// a change of either becomes visible as applied, so that no read passes its read index and misses it.
    pub(super) fn derive_restrictions(&self) {
        // The cluster's ID does not matter to the concession.
        self.participation.set(Restriction::Conceded, self.history(0).concession.is_some());
        let fenced = self.fenced();
        self.participation.set(Restriction::Corrupt, fenced.contains(&self.waiters.member));
        self.participation
            .set(Restriction::ClusterCorrupt, fenced.contains(&MemberId(WHOLE_CLUSTER)));
    }

    /// Whether `member` was removed, according to the applied log.
    pub(crate) fn is_removed(&self, member: u64) -> bool {
        self.membership.read().has_tombstone(member)
    }

    /// The members that have a CORRUPT alarm.
    pub(crate) fn fenced(&self) -> Vec<MemberId> {
        let alarms = self.store.read(|store| store.alarms());
        let of_corruption = alarms.iter().filter(|alarm| alarm.alarm == AlarmType::Corrupt as i32);
        of_corruption.map(|alarm| MemberId(alarm.member_id)).collect()
    }

    /// Whether the cluster has no other member.
    pub(crate) fn is_alone(&self) -> bool {
        self.membership.read().stored.nodes().count() == 1
    }

    /// The last index applied.
    pub(crate) fn applied_index(&self) -> Option<u64> {
        self.applied_next.load(Ordering::Acquire).checked_sub(1)
    }

    /// The last entry applied.
    pub(crate) fn applied(&self) -> Option<LogId> {
        *self.applied.lock()
    }

    /// Makes it visible to readers that everything up to `log_id` has been applied.
    pub(super) fn advance(&self, log_id: LogId) {
        *self.applied.lock() = Some(log_id);
        self.applied_next.store(log_id.index + 1, Ordering::Release);
        self.progress.notify_waiters();
        self.snapshot_trigger.applied(log_id.index);
    }

    /// Returns once `index` has been applied.
    pub(crate) async fn wait_applied(&self, index: u64) {
        loop {
            let progress = self.progress.notified();
            tokio::pin!(progress);
            // Registered before looking, so that an advance in between is not missed.
            progress.as_mut().enable();
            if self.applied_index() >= Some(index) {
                return;
            }
            progress.await;
        }
    }
}

#[cfg(test)]
impl MachineState {
    /// Applies nothing until the returned sender is dropped.
    pub(crate) fn block_applying(self: &Arc<Self>) -> std::sync::mpsc::SyncSender<()> {
        let (machine, (sender, receiver)) = (self.clone(), std::sync::mpsc::sync_channel(0));
        host::task::spawn_blocking(move || {
            let _held = machine.changing.lock();
            while receiver.recv().is_ok() {}
        });
        // The channel has no capacity, so this returns once the lock is held.
        host::task::blocking(|| sender.send(())).expect("the task is receiving");
        sender
    }
}

/// The handle openraft owns, with the log that its entries come from.
#[derive(Clone)]
pub(crate) struct Machine(pub(crate) Arc<MachineState>, pub(crate) LogReader);

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        Ok((self.0.applied(), self.0.membership.read().stored.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut loader = EntryLoader::new(&self.1, entries.size_hint().0);
        let loaded = entries
            .map(|item| item.and_then(|(entry, responder)| Ok((loader.load(entry)?, responder))));
        self.0.apply_all(loaded).await
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder(self.0.clone())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        self.0.install(meta, snapshot).await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<super::Snapshot>, io::Error> {
        self.0.current_snapshot()
    }
}
