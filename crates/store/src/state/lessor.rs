//! Lease deadlines in the leader's memory, and which of them need a checkpoint (see `lease_checkpoint`).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::ops::Bound;

use crate::model::ids::LeaseId;

/// Deadlines of all leases. The caller supplies all times, in milliseconds of a monotonic clock.
#[derive(Default)]
pub struct Lessor {
    leases: BTreeMap<LeaseId, TrackedLease>,
    /// The next expiry check of each lease, soonest first. A renewal does not update the queue: if the deadline has
    /// moved when the check is due, the lease is queued again. Entries that do not match `TrackedLease::next_check_ms` are stale
    /// leftovers of removed leases.
    queue: BinaryHeap<Reverse<(u64, LeaseId)>>,
    /// Leases whose deadline is in the log, or may get there.
    checkpointed: BTreeSet<LeaseId>,
    /// Those of `checkpointed` that were renewed since. Such a renewal must not be acknowledged yet.
    stale: BTreeSet<LeaseId>,
    primary: bool,
}

struct TrackedLease {
    ttl_s: i64,
    deadline_ms: u64,
    next_check_ms: u64,
    /// When the lease was granted, last renewed, or taken over from another leader.
    renewed_ms: u64,
}

/// An expired lease that still exists is reported again after this long, in case its revocation proposal was lost.
const RETRY_MS: u64 = 3_000;

/// Stale queue entries tolerated, beyond one per lease, before the queue is rebuilt.
const QUEUE_SLACK: usize = 1024;

impl Lessor {
    /// This member leads from now on. Every lease, given as ID and TTL in seconds, gets its whole TTL plus
    /// `extend_ms`, because clients could not renew during the election.
    pub fn promote(
        &mut self,
        now_ms: u64,
        leases: impl IntoIterator<Item = (LeaseId, i64)>,
        extend_ms: u64,
    ) {
        self.demote();
        self.primary = true;
        for (id, ttl_s) in leases {
            self.insert(id, ttl_s, end_of(ttl_s, now_ms).saturating_add(extend_ms), now_ms);
        }
    }

    /// After [`Self::promote`]: brings a lease's deadline forward to that of its checkpoint.
    pub fn restore_checkpoint(&mut self, id: LeaseId, deadline_ms: u64) {
        if let Some(&TrackedLease { ttl_s, deadline_ms: latest_ms, renewed_ms, .. }) =
            self.leases.get(&id)
        {
            self.insert(id, ttl_s, deadline_ms.min(latest_ms), renewed_ms);
            self.checkpointed.insert(id);
        }
    }

    /// Lets a lease expire now, whatever its deadline.
    pub fn expire(&mut self, id: LeaseId, now_ms: u64) {
        if let Some(&TrackedLease { ttl_s, renewed_ms, .. }) = self.leases.get(&id) {
            self.insert(id, ttl_s, now_ms, renewed_ms);
        }
    }

    /// Drops all deadlines when this member loses leadership.
    pub fn demote(&mut self) {
        *self = Self::default();
    }

    /// Whether this member leads.
    pub fn is_primary(&self) -> bool {
        self.primary
    }

    /// A lease was granted.
    pub fn granted(&mut self, id: LeaseId, ttl_s: i64, now_ms: u64) {
        if self.primary {
            self.insert(id, ttl_s, end_of(ttl_s, now_ms), now_ms);
            self.mark_stale(id);
        }
    }

    fn insert(&mut self, id: LeaseId, ttl_s: i64, deadline_ms: u64, renewed_ms: u64) {
        self.leases.insert(
            id,
            TrackedLease { ttl_s, deadline_ms, next_check_ms: deadline_ms, renewed_ms },
        );
        self.queue.push(Reverse((deadline_ms, id)));
        self.bound_queue();
    }

    /// A lease was revoked.
    pub fn removed(&mut self, id: LeaseId) {
        self.leases.remove(&id);
        self.checkpoint_cleared(id);
        self.bound_queue();
    }

    fn bound_queue(&mut self) {
        if self.queue.len() > 2 * self.leases.len() + QUEUE_SLACK {
            self.queue =
                self.leases.iter().map(|(id, held)| Reverse((held.next_check_ms, *id))).collect();
        }
    }

    /// Resets the lease's deadline and returns its TTL in seconds. Returns `None` if the lease does not exist, or has
    /// expired and is about to be revoked.
    pub fn renew(&mut self, id: LeaseId, now_ms: u64) -> Option<i64> {
        let held = self.leases.get_mut(&id).filter(|held| held.deadline_ms > now_ms)?;
        held.deadline_ms = held.deadline_ms.max(end_of(held.ttl_s, now_ms));
        held.renewed_ms = now_ms;
        let ttl_s = held.ttl_s;
        self.mark_stale(id);
        Some(ttl_s)
    }

    /// Asks for the checkpoint of a lease to be cleared, if it has one.
    pub fn mark_stale(&mut self, id: LeaseId) {
        if self.checkpointed.contains(&id) {
            self.stale.insert(id);
        }
    }

    /// Renewed leases whose checkpoint has to be cleared.
    pub fn stale_checkpoints(&self) -> &BTreeSet<LeaseId> {
        &self.stale
    }

    /// The log no longer has a checkpoint of this lease.
    pub fn checkpoint_cleared(&mut self, id: LeaseId) {
        self.checkpointed.remove(&id);
        self.stale.remove(&id);
    }

    /// Whether any lease has a checkpoint.
    pub fn has_checkpoints(&self) -> bool {
        !self.checkpointed.is_empty()
    }

    /// Leases after `after`, in order, that have no checkpoint, were last renewed at or before `renewed_by_ms`,
    /// and have a TTL above `ttl_ms_min`.
    pub fn idle(
        &self,
        after: Option<LeaseId>,
        renewed_by_ms: u64,
        ttl_ms_min: u64,
    ) -> impl Iterator<Item = LeaseId> {
        let later =
            self.leases.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let is_idle = move |(id, held): &(&LeaseId, &TrackedLease)| {
            held.renewed_ms <= renewed_by_ms
                && end_of(held.ttl_s, 0) > ttl_ms_min
                && !self.checkpointed.contains(id)
        };
        later.filter(is_idle).map(|(id, _)| *id)
    }

    /// Returns the deadline to record for a lease, unless it was renewed after `renewed_by_ms`. From here on a
    /// renewal makes its checkpoint stale, whether or not the entry reaches the log.
    pub fn checkpoint(&mut self, id: LeaseId, renewed_by_ms: u64) -> Option<u64> {
        let held = self.leases.get(&id).filter(|held| held.renewed_ms <= renewed_by_ms)?;
        self.checkpointed.insert(id);
        Some(held.deadline_ms)
    }

    /// Time left, milliseconds, 0 once expired; `None` for one that does not exist.
    pub fn remaining_ms(&self, id: LeaseId, now_ms: u64) -> Option<u64> {
        self.leases.get(&id).map(|held| held.deadline_ms.saturating_sub(now_ms))
    }

    /// Returns up to `max` expired leases, earliest first. A lease that is not removed is returned again after three
    /// seconds.
    pub fn expired(&mut self, now_ms: u64, max: usize) -> Vec<LeaseId> {
        let mut expired = Vec::new();
        while expired.len() < max
            && let Some(&Reverse((next_check_ms, id))) = self.queue.peek()
            && next_check_ms <= now_ms
        {
            self.queue.pop();
            let Some(held) =
                self.leases.get_mut(&id).filter(|held| held.next_check_ms == next_check_ms)
            else {
                continue;
            };
            held.next_check_ms = held.deadline_ms;
            if held.deadline_ms <= now_ms {
                held.next_check_ms = now_ms + RETRY_MS;
                expired.push(id);
            }
            self.queue.push(Reverse((held.next_check_ms, id)));
        }
        expired
    }

    /// A lease without a queued expiry check, which would never be revoked. The simulator checks that none exists.
    pub fn find_unscheduled(&self) -> Option<LeaseId> {
        let queued: BTreeSet<_> = self.queue.iter().map(|check| check.0).collect();
        let mut checks = self.leases.iter().map(|(id, held)| (held.next_check_ms, *id));
        checks.find(|check| !queued.contains(check)).map(|(_, id)| id)
    }

    /// All leases, earliest deadline first.
    pub fn sorted_by_expiry(&self) -> Vec<LeaseId> {
        let mut leases: Vec<_> =
            self.leases.iter().map(|(id, held)| (held.deadline_ms, *id)).collect();
        leases.sort_unstable();
        leases.into_iter().map(|(_, id)| id).collect()
    }
}

fn end_of(ttl_s: i64, now_ms: u64) -> u64 {
    now_ms.saturating_add(u64::try_from(ttl_s).unwrap_or(0).saturating_mul(1000))
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: LeaseId = LeaseId(1);
    const B: LeaseId = LeaseId(2);

    fn lessor() -> Lessor {
        let mut lessor = Lessor::default();
        lessor.promote(0, [(A, 5), (B, 10)], 0);
        lessor
    }

    #[test]
    fn leases_expire_in_order_and_are_reported_until_removed() {
        let mut lessor = lessor();
        assert_eq!(lessor.expired(4_999, 10), []);
        assert_eq!(lessor.expired(20_000, 1), [A]);
        assert_eq!(lessor.expired(20_000, 10), [B]);
        assert_eq!(lessor.expired(22_999, 10), []);
        lessor.removed(A);
        assert_eq!(lessor.expired(23_000, 10), [B]);
    }

    #[test]
    fn renewal_restores_the_full_ttl_unless_the_lease_has_expired() {
        let mut lessor = lessor();
        assert_eq!(lessor.renew(A, 4_000), Some(5));
        assert_eq!(lessor.expired(5_000, 10), []);
        assert_eq!(lessor.remaining_ms(A, 5_000), Some(4_000));
        assert_eq!(lessor.renew(A, 9_000), None);
        assert_eq!(lessor.expired(9_000, 10), [A]);
        assert_eq!(lessor.renew(LeaseId(9), 0), None);
    }

    #[test]
    fn new_leader_extends_every_lease_beyond_its_full_ttl() {
        let mut lessor = lessor();
        lessor.promote(100_000, [(A, 5)], 1_000);
        assert_eq!(lessor.remaining_ms(A, 100_000), Some(6_000));
        assert_eq!(lessor.remaining_ms(B, 100_000), None);
        // Renewing early must not take away what the extension gave.
        assert_eq!(lessor.renew(A, 100_000), Some(5));
        assert_eq!(lessor.remaining_ms(A, 100_000), Some(6_000));
        lessor.demote();
        lessor.granted(B, 5, 100_000);
        assert_eq!(lessor.sorted_by_expiry(), []);
    }

    #[test]
    fn a_checkpoint_shortens_a_lease_and_goes_stale_when_it_is_renewed() {
        let mut lessor = lessor();
        lessor.restore_checkpoint(A, 60_000);
        lessor.restore_checkpoint(B, 2_000);
        assert_eq!(lessor.remaining_ms(A, 0), Some(5_000), "never more than the TTL");
        assert_eq!(lessor.expired(2_000, 10), [B]);
        assert!(lessor.stale_checkpoints().is_empty());
        assert_eq!(lessor.renew(A, 3_000), Some(5));
        assert!(lessor.stale_checkpoints().iter().eq(&[A]));
        lessor.checkpoint_cleared(A);
        lessor.removed(B);
        assert_eq!(lessor.renew(A, 4_000), Some(5));
        assert!(!lessor.has_checkpoints() && lessor.stale_checkpoints().is_empty());
    }

    #[test]
    fn only_idle_leases_with_a_long_ttl_get_a_checkpoint() {
        let mut lessor = lessor();
        assert!(lessor.idle(None, 0, 5_000).eq([B]));
        assert!(lessor.idle(Some(A), 0, 0).eq([B]));
        lessor.renew(A, 1_000);
        assert_eq!((lessor.checkpoint(A, 500), lessor.checkpoint(B, 500)), (None, Some(10_000)));
        assert!(lessor.idle(None, 1_000, 0).eq([A]));
    }

    #[test]
    fn regranted_lease_id_ignores_the_old_deadline() {
        let mut lessor = lessor();
        lessor.removed(A);
        lessor.granted(A, 60, 1_000);
        assert_eq!(lessor.expired(6_000, 10), []);
        assert_eq!(lessor.sorted_by_expiry(), [B, A]);
    }

    #[test]
    fn the_queue_stays_bounded_under_churn() {
        let mut lessor = lessor();
        for id in 10..100_000 {
            lessor.granted(LeaseId(id), 1_000, 0);
            lessor.removed(LeaseId(id));
        }
        assert!(lessor.queue.len() <= 2 * 2 + QUEUE_SLACK + 1);
        assert_eq!(lessor.expired(5_000, 10), [A]);
    }
}
