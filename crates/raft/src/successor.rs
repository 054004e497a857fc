//! Who leads next when a leader gives leadership away.
//!
//! From the moment it is given away the old leader takes nothing more in its term. Given to a member
//! that is gone, nobody leads until the others have elected somebody; given to one that is corrupt, it
//! is given away once more.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use rand::RngExt;
use store::MemberId;

use crate::node::Shared;

#[cfg(test)]
mod tests;

/// A voter as its leader knows it; `P` says how much of the log it has.
#[derive(Clone, Copy, Debug)]
struct Candidate<P> {
    id: u64,
    /// Time since it was heard of.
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
        let candidates = allowed.map(|id| Candidate {
            id,
            silence: self.local.last_heard(id),
            progress: progress.get(&id).copied().flatten(),
        });
        let led = self.leads_since().map_or(Duration::ZERO, |since| since.elapsed());
        let limit = 2 * self.election_timeout;
        best(candidates, led, limit, || rand::rng().random()).map(MemberId)
    }

    /// The members that are named in alarms CORRUPT.
    pub(crate) fn fenced(&self) -> Vec<MemberId> {
        self.local.machine.fenced()
    }
}

/// Of those heard of within `limit`, one with the longest log; by chance, because two that leave must
/// not pass leadership to and fro between them while a third could keep it. Whoever has been heard of
/// since this member leads, which is `led` ago, comes before the others: the leader before it was heard
/// of not long ago either, and that it is gone may be why this one leads.
fn best<P: Ord>(
    candidates: impl Iterator<Item = Candidate<P>>,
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
