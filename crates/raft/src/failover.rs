//! An election before its time, when the leader's process has ended.
//!
//! The system closes the connections of a process that ends. A follower that has lost all of them need not wait
//! for the election timeout, only for as long as the leader counts on it. It stands by pre-vote, so one that is
//! alone with its loss disturbs nobody.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;

use crate::codec::Wire;
use crate::node::Shared;
use crate::peer::{LinkError, TRUSTS_FOR};
use crate::types::Vote;

/// Followers stand one after the other, this many in an election timeout.
const TURNS: u32 = 25;

/// How long a leader counts on voters that have answered it.
pub(crate) fn trusted_for(election_timeout: Duration) -> Duration {
    election_timeout * 3 / 10
}

/// How long a voter is bound at least; longer than the above by what clocks may differ.
fn bound_for(election_timeout: Duration) -> Duration {
    election_timeout * 7 / 20
}

/// What a member has to remember of it.
#[derive(Default)]
pub(crate) struct Failover {
    /// The last term whose leader has said that it counts on voters no longer than this member would.
    allowed_in: AtomicU64,
    /// The last term whose leader was given up; 0 is none.
    released_in: AtomicU64,
}

/// Looks whenever the leader has been silent for long enough, until the node stops.
pub(crate) async fn succeed_ended_leaders(shared: Arc<Shared>) {
    if shared.raft.config().enable_pre_vote != Some(true) {
        // One that gave up a living leader would depose it at its next short pause.
        return;
    }
    let bound = bound_for(shared.election_timeout);
    let mut leadership = shared.leadership.subscribe();
    let mut answered_in = 0;
    loop {
        let following = leadership.wait_for(|now| now.leader.is_some() && !now.is_self);
        let Ok((Some(leader), term)) = following.await.map(|now| (now.leader, now.term)) else {
            return;
        };
        if answered_in != term && shared.ask_leader_of(term, leader.0).await {
            answered_in = term;
        }
        if let Some(vote) = shared.ended_leader() {
            shared.succeed(vote).await;
        }
        let left = bound.saturating_sub(shared.local.silence());
        tokio::time::sleep(left.max(shared.election_timeout / TURNS)).await;
    }
}

impl Shared {
    /// Whether a leader that was given up is back and counts on this voter. openraft no longer refuses others
    /// the vote in that term, so whoever asks it for one has to.
    pub(crate) fn is_bound_again(&self) -> bool {
        let term = self.failover.released_in.load(Ordering::Acquire);
        term != 0
            && term == self.raft.metrics().borrow_watched().current_term
            && self.local.silence() < bound_for(self.election_timeout)
    }

    /// The answer to [`TRUSTS_FOR`].
    pub(crate) fn trusts_for_ms(&self) -> u64 {
        trusted_for(self.election_timeout).as_millis() as u64
    }

    /// Finds out whether the leader may be given up early: not one of the first release, which does not know the
    /// question, or with a longer election timeout. False without an answer.
    async fn ask_leader_of(&self, term: u64, leader: u64) -> bool {
        let limit = self.election_timeout;
        match tokio::time::timeout(limit, self.call(leader, TRUSTS_FOR, Bytes::new(), limit)).await
        {
            Ok(Ok(mut answer)) => {
                if u64::parse(&mut answer).is_ok_and(|ms| ms <= self.trusts_for_ms()) {
                    self.failover.allowed_in.store(term, Ordering::Release);
                }
                true
            }
            outcome => matches!(outcome, Ok(Err(LinkError::Failed(_)))),
        }
    }

    /// The vote for the leader, if that has closed its connections and counts on this member no more.
    fn ended_leader(&self) -> Option<Vote> {
        let metrics = self.raft.metrics();
        let (leader, vote) = {
            let now = metrics.borrow_watched();
            (now.current_leader.filter(|id| *id != self.local.member)?, now.vote)
        };
        let is_free = self.failover.allowed_in.load(Ordering::Acquire) == vote.leader_id().term
            && self.local.silence() >= bound_for(self.election_timeout);
        (is_free && self.local.has_hung_up(leader)).then_some(vote)
    }

    /// One round: gives the leader up, and stands when it is this member's turn.
    async fn succeed(&self, vote: Vote) {
        let (term, leader) = (vote.leader_id().term, vote.leader_id().voted_for);
        if self.failover.released_in.swap(term, Ordering::AcqRel) != term {
            // A transfer to another member ends the lease and nothing else. That raft has ended, the only error
            // here and below, is reported where it is observed.
            let release = TransferLeaderRequest::new(vote, leader, None);
            let _ = self.raft.handle_transfer_leader(release).await;
        }
        let membership = self.membership();
        let followers: Vec<u64> = membership.voter_ids().filter(|id| *id != leader).collect();
        for follower in followers {
            tokio::time::sleep(self.election_timeout / TURNS).await;
            if follower == self.local.member
                && self.may_start_election()
                && self.ended_leader() == Some(vote)
            {
                let _ = self.raft.trigger().elect(true).await;
            }
        }
    }
}
