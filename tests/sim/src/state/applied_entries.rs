//! The entries that members have applied under one cluster ID. Two different entries at one index are a fork.

use std::collections::BTreeMap;
use std::time::Duration;

use storage::LogPosition;

use super::synced_log::EntryDigest;
use crate::machine::clock;

/// The last state that both sides of a fork share.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fork {
    pub revision: i64,
    /// When a member first had that state.
    pub since: Duration,
}

#[derive(Default)]
pub struct AppliedEntries {
    /// By index: the entry that was applied last.
    entries: BTreeMap<u64, EntryDigest>,
    /// By applied index: the fork that a conflict at the next index would be. An index within a batch is missing.
    shared_states: BTreeMap<u64, Fork>,
    /// The lowest index with two entries or two states.
    conflict: Option<u64>,
    /// The applied index of the member that was seen last.
    last_index: u64,
}

impl AppliedEntries {
    pub fn note_entry(&mut self, index: u64, entry: EntryDigest) {
        if self.entries.insert(index, entry).is_some_and(|earlier| earlier != entry) {
            self.note_conflict(index);
        }
    }

    pub fn note_state(&mut self, index: u64, revision: i64) {
        self.last_index = index;
        self.shared_states.entry(index).or_insert(Fork { revision, since: clock::now() });
    }

    /// The jump of revisions after `--force-new-cluster` keeps the cluster ID, so it counts as a fork at its index.
    pub fn note_forced_state(&mut self, index: u64, revision: i64) {
        let Some((last_index, last)) = self.shared_states.range(..index).next_back() else {
            return;
        };
        let is_new = *last_index > 0 && !self.shared_states.contains_key(&index);
        if is_new && revision - last.revision > raft::REVISIONS_SKIPPED / 2 {
            self.note_conflict(index);
        }
    }

    pub fn note_conflict(&mut self, index: u64) {
        self.conflict = Some(self.conflict.map_or(index, |earlier| earlier.min(index)));
    }

    /// Whether an entry of another term was applied at the index of `position`.
    pub fn has_replaced(&self, position: LogPosition) -> bool {
        self.entries.get(&position.index).is_some_and(|entry| entry.term != position.term)
    }

    pub fn fork(&self) -> Option<Fork> {
        let shared = self.shared_states.range(..self.conflict?).next_back();
        Some(shared.map(|(_, fork)| *fork).unwrap_or_default())
    }

    pub fn dismiss_conflict(&mut self) {
        self.conflict = None;
    }

    /// Forgets the conflict, and the states from its index on, which may be those of the lost side.
    pub fn end_fork(&mut self) {
        if let Some(index) = self.conflict.take() {
            self.shared_states.split_off(&index);
            // A second fork must conflict with the entries that the surviving side has applied since the first.
            self.entries.split_off(&(self.last_index + 1));
        }
    }
}
