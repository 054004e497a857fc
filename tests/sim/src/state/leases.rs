//! Checks the lease deadlines in each leader's memory, and the checkpoints from which the next leader would continue.

use std::collections::BTreeMap;
use std::time::Duration;

use agent::member::Member;
use store::{LeaseId, Store};
use tokio::time::Instant;

use super::freshness::Progress;
use super::lease_promises;
use crate::machine::clock;

/// Within a tick, processes do not agree on the time.
const TOLERANCE_MS: u64 = 50;

/// How often the deadlines are read while no revocation of an expired lease is pending.
const READ_EVERY: Duration = Duration::from_millis(200);

/// For how many ticks a deposed leader may run before it has dropped its deadlines.
const DEPOSED_TICKS_MAX: u32 = 10;

/// The grace period of a new leader is a quarter of the checkpoint interval, and at most this long.
const GRACE_MS_MAX: u64 = 10_000;

/// What the checks of all members share.
#[derive(Default)]
pub struct LeaseChecker {
    pub checkpoint_interval_s: u32,
    /// By cluster ID: the highest term in which a member has known a leader.
    newest_terms: BTreeMap<u64, u64>,
}

/// What earlier ticks have shown of one member's lessor.
#[derive(Default)]
pub struct LessorHistory {
    last: Option<Observation>,
    deposed_ticks: u32,
    next_read_at: Duration,
}

#[derive(Clone, Copy)]
struct Observation {
    /// On the member's clock, which advances only when its process runs.
    at: Instant,
    has_deadlines: bool,
    granted_total: u64,
    expired_total: u64,
}

/// One lease in a leader's memory.
#[derive(Debug)]
struct Deadline {
    id: LeaseId,
    ttl_ms: u64,
    remaining_ms: u64,
    /// The leader has found the lease expired, and the revocation may be in the log.
    is_being_revoked: bool,
}

impl LeaseChecker {
    /// Must be called after every tick, as code of the member's process.
    pub fn check(
        &mut self,
        member: &Member,
        applied: Progress,
        history: &mut LessorHistory,
    ) -> Result<(), String> {
        let now = Observation::of(member);
        let Some(before) = history.last.replace(now) else { return Ok(()) };
        let leadership = *member.node.leadership().borrow();
        let newest_term = self.newest_terms.entry(member.node.cluster_id()).or_default();
        // A leader that is stopping still renews leases, but only its followers can be observed.
        if leadership.leader.is_some() || leadership.is_self {
            *newest_term = leadership.term.max(*newest_term);
        }
        let is_superseded = leadership.term < *newest_term;
        if !now.has_deadlines || *member.stop.borrow() {
            history.deposed_ticks = 0;
            return Ok(());
        }
        if now.at == before.at {
            return Ok(());
        }
        if !leadership.is_self {
            history.deposed_ticks += 1;
            if history.deposed_ticks > DEPOSED_TICKS_MAX {
                return Err(format!("a deposed leader keeps its lease deadlines: {leadership:?}"));
            }
            return Ok(());
        }
        let has_taken_over = !before.has_deadlines;
        let has_found_expired = now.expired_total != before.expired_total;
        if !has_taken_over && !has_found_expired && clock::now() < history.next_read_at {
            return Ok(());
        }
        if let Some(id) = member.lessor.find_unscheduled() {
            return Err(format!("the leader has no expiry check queued for {id:?}"));
        }
        let deadlines = read_deadlines(member)?;
        let is_revoking = deadlines.iter().any(|deadline| deadline.is_being_revoked);
        history.next_read_at = if is_revoking { clock::now() } else { clock::now() + READ_EVERY };
        if has_taken_over {
            check_caught_up(member, applied, leadership.term)?;
        }
        // A lease that is granted right after the takeover gets only its TTL.
        if has_taken_over && now.granted_total == before.granted_total {
            self.check_grace(member, &deadlines)?;
        }
        deadlines.iter().try_for_each(|deadline| check_upper_bound(member, deadline))?;
        if is_superseded {
            return Ok(());
        }
        deadlines.iter().try_for_each(|deadline| check_promise(member, deadline))
    }

    /// No client could renew during the election, so each must get the time to reconnect.
    fn check_grace(&self, member: &Member, deadlines: &[Deadline]) -> Result<(), String> {
        let grace_ms = (u64::from(self.checkpoint_interval_s) * 1000 / 4).min(GRACE_MS_MAX);
        for deadline in deadlines.iter().filter(|deadline| !deadline.is_being_revoked) {
            let due_ms = deadline.ttl_ms.min(grace_ms) + member.limits.election_ms;
            if deadline.remaining_ms + TOLERANCE_MS < due_ms {
                return Err(format!("a new leader must leave a lease {due_ms} ms: {deadline:?}"));
            }
        }
        Ok(())
    }
}

impl Observation {
    fn of(member: &Member) -> Self {
        let counts = member.lessor.counts();
        Self {
            at: Instant::now(),
            has_deadlines: member.lessor.leads(),
            granted_total: counts.granted,
            expired_total: counts.expired,
        }
    }
}

/// Fails unless exactly the leases in the store have a deadline.
fn read_deadlines(member: &Member) -> Result<Vec<Deadline>, String> {
    let leases = member.store.read(|store| store.leases());
    let tracked = member.lessor.by_expiry().unwrap_or_default();
    if tracked.len() != leases.len() {
        return Err(format!("the leader has deadlines for {tracked:?}, and the leases {leases:?}"));
    }
    let mut deadlines = Vec::with_capacity(leases.len());
    for (id, ttl_s) in leases {
        let Ok(Some(remaining_ms)) = member.lessor.remaining_ms(id) else {
            return Err(format!("the leader has no deadline for {id:?}"));
        };
        let (ttl_ms, is_being_revoked) =
            (ttl_s.unsigned_abs() * 1000, member.lessor.is_expired(id));
        deadlines.push(Deadline { id, ttl_ms, remaining_ms, is_being_revoked });
    }
    Ok(deadlines)
}

/// An entry of an earlier leader may revoke a lease or clear its checkpoint. An only voter may skip the read index.
fn check_caught_up(member: &Member, applied: Progress, term: u64) -> Result<(), String> {
    let is_term_known = applied.term != 0;
    if is_term_known && applied.term < term && member.node.voters() > 1 {
        return Err(format!("the leader of term {term} has taken the leases over at {applied:?}"));
    }
    Ok(())
}

fn check_upper_bound(member: &Member, deadline: &Deadline) -> Result<(), String> {
    if deadline.is_being_revoked && deadline.remaining_ms > 0 {
        return Err(format!("a lease that is revoked as expired has time left: {deadline:?}"));
    }
    if deadline.remaining_ms > deadline.ttl_ms + member.limits.election_ms {
        return Err(format!("a lease outlasts its TTL and an election timeout: {deadline:?}"));
    }
    Ok(())
}

/// Neither the newest leader nor a successor may let the lease expire before the time that its client was promised.
fn check_promise(member: &Member, deadline: &Deadline) -> Result<(), String> {
    let promised_ms = lease_promises::remaining_ms(member.node.cluster_id(), deadline.id);
    let due_ms = promised_ms.saturating_sub(TOLERANCE_MS);
    if deadline.remaining_ms < due_ms {
        return Err(format!("a lease is promised for another {promised_ms} ms: {deadline:?}"));
    }
    if let Some(recorded_ms) = member.store.read(|store| checkpoint_ms(store, deadline.id))
        && recorded_ms < due_ms
    {
        return Err(format!(
            "a lease is promised for another {promised_ms} ms, and its checkpoint leaves {recorded_ms} ms: {deadline:?}"
        ));
    }
    Ok(())
}

/// The time that the lease had left at the last reading of the lease clock in the log.
fn checkpoint_ms(store: &Store, id: LeaseId) -> Option<u64> {
    let checkpoints = store.lease_checkpoints();
    Some(checkpoints.deadlines_ms.get(&id)?.saturating_sub(checkpoints.clock?.now_ms))
}
