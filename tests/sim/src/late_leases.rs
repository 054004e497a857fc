//! Checks that a lease expires at most one checkpoint interval late, also across elections and restarts, and on time
//! under one leader.
//!
//! Only time in which a leader serves with a quorum counts. The count starts again wherever docs/reference/leases.md allows a lease its
//! whole TTL again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agent::member::Member;
use store::LeaseId;

use crate::cluster::Cluster;
use crate::health::serving_leader;
use crate::machine::clock;
use crate::trace;

/// The name under which the summary counts the leases that were followed through an election.
pub const RULE: &str = "late-lease";

/// What a leader may add when it takes over, besides an election timeout: a quarter of the intervals that a run can exceed.
const GRACE: Duration = Duration::from_secs(3);

/// A leader that commits nothing for this long does not serve, although a quorum answers it. That happens while a new
/// voter receives its last entries over a slow link.
const COMMIT_PAUSE_MAX: Duration = Duration::from_secs(1);

/// A member may have forwarded a renewal twice if its response took this long.
const SLOW_RENEWAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct LateLeases {
    /// The leader's commit index, and for how long entries have waited behind it.
    commit_pause: (u64, Duration),
    /// For how long a leader has served since a client last tried to grant or renew each lease.
    idle: BTreeMap<LeaseId, Duration>,
    /// The renewals of each lease that have had no response. One may still arrive at any time, from a retransmitted
    /// segment or a paused member, so these leases have no known deadline.
    unanswered: BTreeMap<LeaseId, usize>,
    /// Since when each lease has waited for the response to a renewal.
    waits_since: BTreeMap<LeaseId, Duration>,
    /// The leases with a renewal that took [`SLOW_RENEWAL`]. Its first copy may be retransmitted to the leader long after
    /// the second was answered.
    slow: BTreeSet<LeaseId>,
    /// What the leader had left of each lease at the last check, in milliseconds.
    remaining_ms: BTreeMap<LeaseId, u64>,
    /// The cluster ID and term when a leader last served.
    last_term: (u64, u64),
    was_interrupted: bool,
    /// For how long the leader has served without an interruption.
    served_for: Duration,
}

impl LateLeases {
    pub fn used(&mut self, lease: LeaseId) {
        self.idle.remove(&lease);
    }

    pub fn renewal_sent(&mut self, lease: LeaseId) {
        *self.unanswered.entry(lease).or_default() += 1;
        self.waits_since.entry(lease).or_insert_with(clock::now);
        self.used(lease);
    }

    pub fn renewal_answered(&mut self, lease: LeaseId) {
        self.unanswered.entry(lease).and_modify(|count| *count -= 1);
        if self.waits_since.remove(&lease).is_some_and(|at| clock::now() - at >= SLOW_RENEWAL) {
            self.slow.insert(lease);
        }
    }

    /// No leader serves.
    pub fn interrupt(&mut self) {
        self.was_interrupted = true;
    }

    /// The leader may be unable to write checkpoints in time.
    pub fn restart(&mut self) {
        self.idle.clear();
        self.served_for = Duration::ZERO;
    }

    fn is_commit_paused(&mut self, cluster: &Cluster, period: Duration) -> bool {
        let indexes = |it: &Member| {
            (it.node.status().committed_index, it.node.log().state().1.map_or(0, |last| last.index))
        };
        let leader =
            serving_leader(cluster).and_then(|id| cluster.servers[id].with_member(indexes));
        let (committed, last) = leader.unwrap_or_default();
        let (before, paused_for) = self.commit_pause;
        let is_waiting = committed == before && committed < last;
        self.commit_pause =
            (committed, if is_waiting { paused_for + period } else { Duration::ZERO });
        self.commit_pause.1 >= COMMIT_PAUSE_MAX
    }

    /// Whether the lease has had a slow renewal, and the same leader has more time left for it than `before_ms`.
    fn is_renewed_by_a_copy(
        &mut self,
        cluster: &Cluster,
        id: LeaseId,
        before_ms: Option<&u64>,
    ) -> bool {
        if !self.slow.contains(&id) {
            return false;
        }
        let now_ms = remaining_ms(cluster, id);
        self.remaining_ms.extend(now_ms.map(|now_ms| (id, now_ms)));
        now_ms.zip(before_ms).is_some_and(|(now_ms, before_ms)| now_ms > *before_ms)
    }

    /// Counts `period` as time in which a leader has served.
    pub fn check(&mut self, cluster: &Cluster, period: Duration) -> Result<(), String> {
        let Some((term, leases)) = serving_leader(cluster).and_then(|id| {
            cluster.servers[id].with_member(|it| {
                (
                    (it.node.cluster_id(), it.node.status().term),
                    it.store.read(|store| store.leases()),
                )
            })
        }) else {
            return Ok(());
        };
        if self.is_commit_paused(cluster, period) {
            self.interrupt();
            return Ok(());
        }
        let last = std::mem::replace(&mut self.last_term, term);
        if term.0 != last.0 {
            // A recovery discards the checkpoints.
            self.restart();
        } else if term != last {
            self.idle.keys().for_each(|_| trace::count(format!("rule {RULE}")));
        }
        let has_taken_over = std::mem::take(&mut self.was_interrupted) || term != last;
        let grace_max = GRACE + Duration::from_millis(cluster.setup.election_timeout_ms.into());
        let grace = if has_taken_over { grace_max } else { Duration::ZERO };
        self.served_for = if has_taken_over { Duration::ZERO } else { self.served_for + period };
        let interval = Duration::from_secs(cluster.setup.lease_checkpoint_interval_s.into());
        let before = std::mem::take(&mut self.idle);
        let remaining_before = std::mem::take(&mut self.remaining_ms);
        for (id, ttl_s) in leases {
            if self.unanswered.get(&id).is_some_and(|count| *count > 0) {
                continue;
            }
            if self.is_renewed_by_a_copy(
                cluster,
                id,
                remaining_before.get(&id).filter(|_| !has_taken_over),
            ) {
                continue;
            }
            let idle =
                before.get(&id).map_or(Duration::ZERO, |it| it.saturating_sub(grace) + period);
            let ttl = Duration::from_secs(ttl_s.unsigned_abs());
            if idle > ttl + interval || idle.min(self.served_for) > ttl + grace_max {
                let left_ms = remaining_ms(cluster, id);
                return Err(format!(
                    "lease {} with a TTL of {ttl_s} s still exists after {idle:?}, with {left_ms:?} ms left",
                    id.0
                ));
            }
            self.idle.insert(id, idle);
        }
        Ok(())
    }
}

/// What the leader has left of a lease.
fn remaining_ms(cluster: &Cluster, id: LeaseId) -> Option<u64> {
    cluster.servers[serving_leader(cluster)?]
        .with_member(|it| it.lessor.remaining_ms(id).ok().flatten())?
}
