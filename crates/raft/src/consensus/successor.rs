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
        let candidates = allowed.map(|id| SuccessorCandidate {
            id,
            silence: self.local.last_heard(id),
            // An impaired voter would pass leadership on, so it comes after every other one.
            progress: (!self.is_peer_impaired(id), progress.get(&id).copied().flatten()),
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
