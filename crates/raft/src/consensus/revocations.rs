//! The lease revocations that this member has put into its log as the leader, and has not applied yet.
//!
//! The leader keeps lease deadlines for the applied state, but a follower may apply and acknowledge a revocation first.
//! Until the leader has applied it too, the lease must not be renewed. It must not expire either: the log may already
//! hold a new grant of the same ID, which that expiry would revoke.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use store::{Command, LeaseId, Op};

/// How many proposals revoke each lease. Bounded by the proposals in flight.
#[derive(Default)]
pub(crate) struct PendingRevocations(Mutex<BTreeMap<LeaseId, usize>>);

/// Keeps the leases of one proposal pending until it is dropped.
pub(super) struct RevocationGuard(Arc<PendingRevocations>, Vec<LeaseId>);

impl PendingRevocations {
    pub(crate) fn contains_any(&self, mut ids: impl Iterator<Item = LeaseId>) -> bool {
        let pending = self.0.lock();
        ids.any(|id| pending.contains_key(&id))
    }

    /// Returns `None` unless the command revokes leases.
    pub(super) fn track(self: &Arc<Self>, command: &Command) -> Option<RevocationGuard> {
        let Op::LeaseRevoke(ids) = command.op() else { return None };
        let mut pending = self.0.lock();
        ids.iter().for_each(|id| *pending.entry(*id).or_default() += 1);
        Some(RevocationGuard(self.clone(), ids.clone()))
    }

    /// Removes from an expiry the leases that an earlier proposal revokes or has revoked. Other commands are unchanged.
    pub(super) fn narrow(&self, command: Command, is_expired: impl Fn(LeaseId) -> bool) -> Command {
        let Op::LeaseRevoke(ids) = command.op() else { return command };
        // In this order: a revocation stops being pending only after `is_expired` reflects it.
        let is_due = |id: &LeaseId| !self.contains_any([*id].into_iter()) && is_expired(*id);
        Command::new(command.id(), Op::LeaseRevoke(ids.iter().copied().filter(is_due).collect()))
    }
}

impl Drop for RevocationGuard {
    fn drop(&mut self) {
        let mut pending = self.0.0.lock();
        for id in &self.1 {
            let count = pending.remove(id).expect("a lease is pending while a proposal revokes it");
            if count > 1 {
                pending.insert(*id, count - 1);
            }
        }
    }
}
