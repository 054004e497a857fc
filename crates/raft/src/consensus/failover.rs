//! Fast failover: an early election when the leader's process has exited.
//!
//! The kernel closes the connections of a process that exits. A follower that has lost all connections to the
//! leader need not wait for the election timeout, only until the leader stops relying on its last acknowledgement.
//! The follower uses pre-vote, so it does not disrupt the cluster if no other member has lost the leader.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;

use crate::consensus::Shared;
use crate::model::codec::Wire;
use crate::model::types::Vote;
use crate::peer::TRUSTS_FOR;

/// Followers start their elections in turn, with this many turns per election timeout.
const TURNS: u32 = 25;

/// How long after a quorum's acknowledgement a leader assumes that no other leader exists.
pub(crate) fn trusted_for(election_timeout: Duration) -> Duration {
    election_timeout * 3 / 10
}

/// The minimum time for which a voter stays bound to its leader: [`trusted_for`] plus a margin for clock drift.
fn bound_for(election_timeout: Duration) -> Duration {
    election_timeout * 7 / 20
}

/// A follower's state for fast failover.
#[derive(Default)]
pub(crate) struct Failover {
    /// The last term whose leader reported a [`trusted_for`] no longer than this member's.
    allowed_in: AtomicU64,
    /// The last term in which this member released the leader's lease early; 0 if none.
    released_in: AtomicU64,
}

/// Checks for an exited leader whenever the leader has been silent for [`bound_for`], until the node stops.
pub(crate) async fn replace_exited_leaders(shared: Arc<Shared>) {
    if shared.raft.config().enable_pre_vote != Some(true) {
        // Without pre-vote, a follower that wrongly released a live leader would depose it at its next short pause.
        return;
    }
    let bound = bound_for(shared.election_timeout);
    assert!(trusted_for(shared.election_timeout) <= bound, "a leader relies on released voters");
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
            shared.run_failover_round(vote).await;
        }
        let left = bound.saturating_sub(shared.local.silence());
        tokio::time::sleep(left.max(shared.election_timeout / TURNS)).await;
    }
}

impl Shared {
    /// Whether a leader whose lease was released is back and relies on this voter. openraft no longer rejects other
    /// candidates in that term, so the code that passes it vote requests must reject them.
    pub(crate) fn is_bound_again(&self) -> bool {
        let term = self.failover.released_in.load(Ordering::Acquire);
        term != 0
            && term == self.raft.metrics().borrow_watched().current_term
            && self.local.silence() < bound_for(self.election_timeout)
    }

    /// The response to [`TRUSTS_FOR`].
    pub(crate) fn trusts_for_ms(&self) -> u64 {
        trusted_for(self.election_timeout).as_millis() as u64
    }

    /// Asks the leader whether its lease may be released early. That is not allowed if the leader has a longer
    /// election timeout. Returns false if there was no response.
    async fn ask_leader_of(&self, term: u64, leader: u64) -> bool {
        let limit = self.election_timeout;
        let call = self.call(leader, TRUSTS_FOR, Bytes::new(), limit);
        let Ok(Ok(mut answer)) = tokio::time::timeout(limit, call).await else { return false };
        if u64::parse(&mut answer).is_ok_and(|ms| ms <= self.trusts_for_ms()) {
            self.failover.allowed_in.store(term, Ordering::Release);
        }
        true
    }

    /// Returns the current vote if the leader has closed its connections and no longer relies on this member.
    fn ended_leader(&self) -> Option<Vote> {
        let metrics = self.raft.metrics();
        let (leader, vote) = {
            let now = metrics.borrow_watched();
            (now.current_leader.filter(|id| *id != self.local.member)?, now.vote)
        };
        let is_free = self.failover.allowed_in.load(Ordering::Acquire) == vote.leader_id().term
            && self.local.silence() >= bound_for(self.election_timeout);
        (is_free && self.local.has_disconnected(leader)).then_some(vote)
    }

    /// One failover round: releases the leader's lease, then starts an election when it is this member's turn.
    async fn run_failover_round(&self, vote: Vote) {
        let (term, leader) = (vote.leader_id().term, vote.leader_id().voted_for);
        if self.failover.released_in.swap(term, Ordering::AcqRel) != term {
            // A transfer to another member only ends the lease. The only possible error, here and below, is that
            // raft has stopped, which `leadership::observe` reports.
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
