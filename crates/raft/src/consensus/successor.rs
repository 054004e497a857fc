//! Chooses the target of a leadership transfer.
//!
//! Once a transfer starts, the old leader accepts no more proposals in its term. If the target is down, the cluster
//! has no leader until the next election. If the target is corrupt, a second transfer is needed.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use rand::RngExt;
use store::MemberId;

use crate::consensus::Shared;

#[cfg(test)]
mod tests;

/// A voter's priority counts only if it lacks at most this many committed entries, which it gets during the transfer.
const NEAR_ENTRIES: u64 = 1_000;

/// The leader's view of a voter. `P` is the voter's replication progress.
#[derive(Clone, Copy, Debug)]
struct SuccessorCandidate<P> {
    id: u64,
    /// Time since the last contact.
    silence: Option<Duration>,
    progress: P,
}

impl Shared {
    /// The best of the other voters that are alive, none of `avoid`, and not corrupt.
    pub(crate) fn best_successor(&self, avoid: &[MemberId]) -> Option<MemberId> {
        let fenced = self.fenced();
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let progress = metrics.replication.as_ref()?;
        let voters = metrics.membership_config.voter_ids().filter(|id| *id != self.local.member);
        let allowed = voters.filter(|id| {
            let id = MemberId(*id);
            !avoid.contains(&id) && !fenced.contains(&id)
        });
        let committed = metrics.local_committed.map_or(0, |log_id| log_id.index);
        let candidates = allowed.map(|id| {
            let matched = progress.get(&id).copied().flatten();
            let is_near = matched.is_some_and(|it| it.index + NEAR_ENTRIES >= committed);
            let priority = is_near.then(|| self.placements.priority(id));
            // An impaired voter would pass leadership on, so it comes after every other one.
            let progress = (!self.is_peer_impaired(id), priority, matched);
            SuccessorCandidate { id, silence: self.local.last_heard(id), progress }
        });
        let led = self.leads_since().map_or(Duration::ZERO, |since| since.elapsed());
        let limit = 2 * self.election_timeout;
        best(candidates, led, limit, || rand::rng().random()).map(MemberId)
    }

    /// The members that have a CORRUPT alarm.
    pub(crate) fn fenced(&self) -> Vec<MemberId> {
        self.local.machine.fenced()
    }
}

/// Picks the candidate with the longest log among those heard from within `limit`. Ties are broken at random, so
/// that two leaving members do not pass leadership back and forth while a third could keep it. Candidates heard
/// from during this leadership (the last `led`) take priority: the previous leader was also heard from recently,
/// but its failure may be the reason for this leadership.
fn best<P: Ord>(
    candidates: impl Iterator<Item = SuccessorCandidate<P>>,
    led: Duration,
    limit: Duration,
    mut draw: impl FnMut() -> u32,
) -> Option<u64> {
    let alive = candidates.filter_map(|candidate| {
        let silence = candidate.silence.filter(|silence| *silence < limit)?;
        Some(((silence <= led, candidate.progress, draw()), candidate.id))
    });
    alive.max().map(|(_, id)| id)
}
