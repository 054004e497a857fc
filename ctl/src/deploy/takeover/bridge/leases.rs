//! The leases whose renewals the bridge may confirm: those that cannot have expired before the member stopped.
//!
//! Confirming an expired lease would give its lock two holders.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::etcdserverpb::LeaseTimeToLiveResponse;

/// If the list is older than this when the member goes down, too many of its leases may have been revoked.
const LIST_AGE_MAX: Duration = Duration::from_secs(10);
/// A member still expires leases while it drains its connections, after it has closed its port.
const DRAIN_TIME_MAX: Duration = Duration::from_secs(3);

/// The member's leases, as last read.
pub struct Leases {
    by_id: BTreeMap<i64, Lease>,
    listed_at: Instant,
}

struct Lease {
    granted_ttl_s: i64,
    /// When the request for `remaining` was sent.
    read_at: Instant,
    /// Rounded down by the member.
    remaining: Duration,
}

impl Leases {
    pub fn new(now: Instant) -> Self {
        Self { by_id: BTreeMap::new(), listed_at: now }
    }

    pub fn granted_ttl_s(&self, id: i64) -> Option<i64> {
        self.by_id.get(&id).map(|lease| lease.granted_ttl_s)
    }

    /// Forgets the leases that are not `listed`. Returns those whose TTL must be read.
    pub fn update_list(&mut self, mut listed: BTreeSet<i64>, now: Instant) -> BTreeSet<i64> {
        self.listed_at = now;
        self.by_id.retain(|id, _| listed.contains(id));
        listed.retain(|id| self.by_id.get(id).is_none_or(|lease| lease.may_expire_soon(now)));
        listed
    }

    pub fn update_ttl(&mut self, response: &LeaseTimeToLiveResponse, asked_at: Instant) {
        let Ok(remaining_s) = u64::try_from(response.ttl) else {
            self.by_id.remove(&response.id);
            return;
        };
        let lease = Lease {
            granted_ttl_s: response.granted_ttl,
            read_at: asked_at,
            remaining: Duration::from_secs(remaining_s),
        };
        self.by_id.insert(response.id, lease);
    }

    /// Forgets the leases that may have ended, given that the member closed its port at `now` or before.
    pub fn member_stopped(&mut self, now: Instant) {
        if now - self.listed_at > LIST_AGE_MAX {
            self.by_id.clear();
        }
        self.by_id.retain(|_, lease| lease.remaining_at_least(now) > DRAIN_TIME_MAX);
    }

    /// A lease's time does not pass while no member runs.
    pub fn member_started(&mut self, now: Instant) {
        for lease in self.by_id.values_mut() {
            lease.read_at = now;
        }
    }
}

impl Lease {
    fn remaining_at_least(&self, now: Instant) -> Duration {
        self.remaining.saturating_sub(now - self.read_at)
    }

    /// etcd's client renews after a third of the TTL, so a new read then shows more time.
    fn may_expire_soon(&self, now: Instant) -> bool {
        let granted = Duration::from_secs(self.granted_ttl_s.unsigned_abs());
        self.remaining_at_least(now) < LIST_AGE_MAX.min(granted / 3 * 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Each lease is its ID, its granted TTL and its remaining TTL.
    fn read(leases: &[(i64, i64, i64)], now: Instant) -> Leases {
        let mut known = Leases::new(now);
        for &(id, granted_ttl, ttl) in leases {
            let response = LeaseTimeToLiveResponse { id, granted_ttl, ttl, ..Default::default() };
            known.update_ttl(&response, now);
        }
        known
    }

    #[test]
    fn lease_that_may_have_expired_before_the_stop_is_forgotten() {
        let start = Instant::now();
        let mut leases = read(&[(1, 15, 6), (2, 15, 5), (3, 15, 0), (4, 0, -1)], start);
        leases.member_stopped(start + 2 * SECOND);
        assert_eq!([1, 2, 3, 4].map(|id| leases.granted_ttl_s(id)), [Some(15), None, None, None]);
    }

    #[test]
    fn only_new_leases_and_those_near_their_expiry_are_read() {
        let start = Instant::now();
        let mut leases = read(&[(1, 15, 14), (2, 15, 10), (3, 3600, 60), (4, 15, 14)], start);
        assert_eq!(leases.update_list([1, 2, 3, 5].into(), start + SECOND), [2, 5].into());
        assert_eq!(leases.granted_ttl_s(4), None, "it is no longer listed");
    }

    #[test]
    fn lease_outlasts_a_member_that_fails_after_a_long_pause() {
        let start = Instant::now();
        let mut leases = read(&[(1, 15, 14)], start);
        leases.member_stopped(start);
        assert_eq!(leases.update_list([1].into(), start + 60 * SECOND), [1].into());
        leases.member_started(start + 60 * SECOND);
        leases.member_stopped(start + 61 * SECOND);
        assert_eq!(leases.granted_ttl_s(1), Some(15));
    }

    #[test]
    fn old_list_is_not_trusted() {
        let start = Instant::now();
        let mut leases = read(&[(1, i64::MAX, i64::MAX)], start);
        leases.member_stopped(start + LIST_AGE_MAX + SECOND);
        assert_eq!(leases.granted_ttl_s(1), None);
    }
}
