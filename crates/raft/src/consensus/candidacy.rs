//! Whether this member may start an election right now.
//!
//! An election needs three fsyncs in a row: the candidate's vote, the voter's vote, and the winner's. openraft
//! starts the next election after about half an election timeout however long those take, so members with slow
//! disks would keep interrupting each other. After writing its vote, a member therefore pauses its own elections
//! for a random multiple of the time that the write took. It still votes meanwhile.
//!
//! A member with a fast disk pauses only briefly, and cannot know that the others are still writing. So a member also
//! denies pre-votes until the election in which it has voted has had time to finish.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::RngExt;
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::log::VoteWrite;

/// The pause as a multiple of the duration of the write: long enough for the two fsyncs that follow it.
const PAUSE_IN_WRITES: Range<f64> = 2.0..4.0;

/// Longest pause in election timeouts, so that one write that hung does not delay a failover for long.
const PAUSE_IN_TIMEOUTS_MAX: u32 = 8;

/// For how long after writing its vote a member denies pre-votes: a multiple of the duration of the write, within
/// these shares of the election timeout. The lower bound covers the network and a busy CPU.
const DENIAL_IN_WRITES: u32 = 2;
const DENIAL_IN_TIMEOUTS: Range<f64> = 0.2..2.0;

/// The reasons not to start an election. Locked while openraft is told, so that it is told in order.
#[derive(Default)]
pub(crate) struct Candidacy(Mutex<Reasons>);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Reasons {
    /// Set during shutdown, and by tests that choose the leader themselves.
    abstains: bool,
    is_restricted: bool,
    is_paused: bool,
    /// This member has just given up leadership because writes waited on its links to the followers.
    stands_aside: bool,
}

/// Pauses elections around every write of the vote, until the node stops.
pub(crate) async fn pause_after_votes(shared: Arc<Shared>) {
    let has_pre_vote = shared.raft.config().enable_pre_vote == Some(true);
    let mut writes = shared.write_progress.vote_write.subscribe();
    while writes.changed().await.is_ok() {
        shared.change_candidacy(|reasons| reasons.is_paused = true);
        let write = *writes.borrow_and_update();
        let factor = rand::rng().random_range(PAUSE_IN_WRITES);
        let Some(pause) = pause_after(write, factor, shared.election_timeout, has_pre_vote) else {
            continue;
        };
        match tokio::time::timeout(pause, writes.changed()).await {
            Ok(_) => writes.mark_changed(),
            Err(_) => shared.change_candidacy(|reasons| reasons.is_paused = false),
        }
    }
}

/// `None` while the write is in progress. Without pre-vote, nothing stops a candidate with a fast disk from
/// outrunning slow voters, so it waits one to two election timeouts, as etcd's candidates do.
fn pause_after(
    write: VoteWrite,
    factor: f64,
    election_timeout: Duration,
    has_pre_vote: bool,
) -> Option<Duration> {
    let shortest =
        if write.is_for_candidate && !has_pre_vote { election_timeout / 2 } else { Duration::ZERO };
    Some(write.took?.max(shortest).mul_f64(factor).min(election_timeout * PAUSE_IN_TIMEOUTS_MAX))
}

fn is_election_pending(write: VoteWrite, now: Instant, election_timeout: Duration) -> bool {
    let Some(began) = write.began else { return false };
    let [shortest, longest] = [DENIAL_IN_TIMEOUTS.start, DENIAL_IN_TIMEOUTS.end]
        .map(|share| election_timeout.mul_f64(share));
    write
        .took
        .is_none_or(|took| now < began + took + (took * DENIAL_IN_WRITES).clamp(shortest, longest))
}

impl Shared {
    /// Whether an election in which this member has voted may still succeed. A granted pre-vote would abort it.
    pub(crate) fn is_election_pending(&self) -> bool {
        let write = *self.write_progress.vote_write.borrow();
        is_election_pending(write, Instant::now(), self.election_timeout)
    }

    /// Applies the guard's decision on whether this member starts elections. It votes either way.
    pub(super) fn allow_campaign(&self, is_allowed: bool) {
        self.change_candidacy(|reasons| reasons.is_restricted = !is_allowed);
    }

    /// Applies the judge's verdict on whether this member leaves the next election to the others.
    pub(super) fn stand_aside(&self, stands_aside: bool) {
        self.change_candidacy(|reasons| reasons.stands_aside = stands_aside);
    }

    /// Sets whether this member starts elections. It votes either way.
    pub(crate) fn stand_for_election(&self, stands: bool) {
        self.change_candidacy(|reasons| reasons.abstains = !stands);
    }

    /// Whether this member neither abstains nor has paused its elections.
    pub(crate) fn may_start_election(&self) -> bool {
        *self.candidacy.0.lock() == Reasons::default()
    }

    fn change_candidacy(&self, change: impl FnOnce(&mut Reasons)) {
        let mut reasons = self.candidacy.0.lock();
        change(&mut reasons);
        self.raft.runtime_config().elect(*reasons == Reasons::default());
    }
}
