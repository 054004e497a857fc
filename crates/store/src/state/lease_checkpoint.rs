//! Replicated lease deadlines, so that a lease does not get its whole TTL again at every election.
//!
//! Deadlines are times on the lease clock, which the leader advances through the log and which never runs faster
//! than real time. A lease without a checkpoint gets its whole TTL from a new leader, so losing a checkpoint is
//! always safe. Keeping a stale one is not: a leader clears a lease's checkpoint before it acknowledges a renewal.
//!
//! A stored log may have terms whose leader renewed without clearing. So checkpoints survive a term only if its leader
//! confirmed them by writing at least one [`LeaseCheckpoint`].

use std::collections::BTreeMap;

use crate::model::change::Change;
use crate::model::ids::LeaseId;
use crate::model::lease_checkpoint::{CheckpointChange, LeaseCheckpoint, LeaseClock};
use crate::state::store::Store;

/// The clock and the deadlines. Without a clock there are no deadlines.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaseCheckpoints {
    /// `None` until a leader has reset the checkpoints.
    pub clock: Option<LeaseClock>,
    /// Deadlines on the lease clock.
    pub deadlines_ms: BTreeMap<LeaseId, u64>,
}

impl LeaseCheckpoints {
    /// The deadline of a prepared lease: later than its TTL can reach, so it has no effect.
    pub const PREPARED: u64 = u64::MAX;

    /// The entry that confirms a term before its leader has applied all earlier entries. `None` for a member that has
    /// lost its checkpoints: it would renew leases without clearing those that the other members still have.
    pub fn confirmation(&self) -> Option<LeaseCheckpoint> {
        let clock_ms = self.clock?.now_ms;
        Some(LeaseCheckpoint { only_confirms: true, clock_ms, ..Default::default() })
    }

    /// Removes the checkpoint of a lease that was renewed or revoked.
    pub(crate) fn clear(&mut self, id: LeaseId, changes: &mut Vec<Change>) {
        if self.deadlines_ms.remove(&id).is_some() {
            changes.push(Change::LeaseCheckpoint(CheckpointChange::Deadline(id, None)));
        }
    }

    /// The next entry is the first of a new term.
    pub(crate) fn begin_term(&mut self, changes: &mut Vec<Change>) {
        match self.clock {
            Some(clock) if clock.is_confirmed => {
                self.set_clock(LeaseClock { is_confirmed: false, ..clock }, changes);
            }
            Some(_) => self.discard(changes),
            None => {}
        }
    }

    fn discard(&mut self, changes: &mut Vec<Change>) {
        *self = Self::default();
        changes.push(Change::LeaseCheckpoint(CheckpointChange::Discarded));
    }

    fn set_clock(&mut self, clock: LeaseClock, changes: &mut Vec<Change>) {
        self.clock = Some(clock);
        changes.push(Change::LeaseCheckpoint(CheckpointChange::Clock(clock)));
    }

    fn set_deadline(&mut self, id: LeaseId, deadline_ms: u64, changes: &mut Vec<Change>) {
        self.deadlines_ms.insert(id, deadline_ms);
        changes.push(Change::LeaseCheckpoint(CheckpointChange::Deadline(id, Some(deadline_ms))));
    }
}

impl Store {
    /// The lease deadlines that leaders have recorded.
    pub fn lease_checkpoints(&self) -> &LeaseCheckpoints {
        &self.lease_checkpoints
    }

    pub(crate) fn apply_lease_checkpoint(
        &mut self,
        entry: &LeaseCheckpoint,
        changes: &mut Vec<Change>,
    ) {
        let checkpoints = &mut self.lease_checkpoints;
        if entry.only_confirms {
            if let Some(clock) = &mut checkpoints.clock {
                clock.is_confirmed = true;
                changes.push(Change::LeaseCheckpoint(CheckpointChange::Confirmed(*clock)));
            }
            return;
        } else if entry.reset {
            checkpoints.discard(changes);
        } else if checkpoints.clock.is_none() {
            return;
        }
        checkpoints.set_clock(LeaseClock { now_ms: entry.clock_ms, is_confirmed: true }, changes);
        for &id in &entry.cleared {
            checkpoints.clear(LeaseId(id), changes);
        }
        for id in entry.prepared.iter().copied().map(LeaseId) {
            if self.leases.contains(id) {
                checkpoints.set_deadline(id, LeaseCheckpoints::PREPARED, changes);
            }
        }
        for (&id, &deadline_ms) in &entry.deadlines_ms {
            if checkpoints.deadlines_ms.contains_key(&LeaseId(id)) {
                checkpoints.set_deadline(LeaseId(id), deadline_ms, changes);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: LeaseId = LeaseId(1);

    fn apply(store: &mut Store, entry: LeaseCheckpoint) {
        store.apply_lease_checkpoint(&entry, &mut Vec::new());
    }

    fn deadline(deadline_ms: u64) -> LeaseCheckpoint {
        LeaseCheckpoint { deadlines_ms: [(A.0, deadline_ms)].into(), ..Default::default() }
    }

    fn prepared() -> Store {
        let mut store = Store::new(Default::default());
        store.leases.grant(A, 60);
        let entry = LeaseCheckpoint { reset: true, prepared: vec![A.0, 2], ..Default::default() };
        apply(&mut store, entry);
        store
    }

    #[test]
    fn checkpoints_survive_only_terms_whose_leader_confirmed_them() {
        let mut store = prepared();
        apply(&mut store, deadline(9));
        for _ in 0..3 {
            store.lease_checkpoints.begin_term(&mut Vec::new());
            apply(&mut store, LeaseCheckpoint::default());
        }
        // The leader of this term confirms nothing, and may renew the lease without clearing its checkpoint.
        store.lease_checkpoints.begin_term(&mut Vec::new());
        assert_eq!(store.lease_checkpoints.deadlines_ms, [(A, 9)].into());
        store.lease_checkpoints.begin_term(&mut Vec::new());
        assert_eq!(store.lease_checkpoints, LeaseCheckpoints::default());
    }

    #[test]
    fn confirmation_keeps_the_checkpoints_and_never_sets_the_clock_back() {
        let mut store = prepared();
        let confirmation = store.lease_checkpoints.confirmation().expect("there is a clock");
        apply(&mut store, LeaseCheckpoint { clock_ms: 5, ..deadline(9) });
        let before = store.lease_checkpoints.clone();
        for _ in 0..3 {
            store.lease_checkpoints.begin_term(&mut Vec::new());
            apply(&mut store, confirmation.clone());
        }
        assert_eq!(store.lease_checkpoints, before);
        store.lease_checkpoints = LeaseCheckpoints::default();
        apply(&mut store, confirmation);
        assert_eq!(store.lease_checkpoints.confirmation(), None);
    }

    #[test]
    fn member_that_lost_its_checkpoints_accepts_none_until_a_reset() {
        let mut store = prepared();
        store.lease_checkpoints = LeaseCheckpoints::default();
        apply(&mut store, LeaseCheckpoint { prepared: vec![A.0], ..deadline(9) });
        assert_eq!(store.lease_checkpoints, LeaseCheckpoints::default());
    }

    #[test]
    fn a_deadline_does_not_reach_a_lease_that_was_cleared_after_it_was_prepared() {
        let mut store = prepared();
        store.lease_checkpoints.clear(A, &mut Vec::new());
        apply(&mut store, deadline(9));
        assert!(store.lease_checkpoints.deadlines_ms.is_empty());
    }
}
