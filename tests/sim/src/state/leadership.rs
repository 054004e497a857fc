//! Checks that a leader relies on its leadership only as far as the members' messages justify that.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::{Node, VotingStatus};

use crate::machine::clock;
use crate::setup::quorum;

/// By the member IDs of a leader and a follower: when the follower last sent a message that accepts that leader.
#[derive(Default)]
pub struct Confirmations(BTreeMap<(u64, u64), Duration>);

impl Confirmations {
    pub fn note(&mut self, leader: u64, follower: u64) {
        self.0.insert((leader, follower), clock::now());
    }

    /// The number of members that have accepted `leader` at or after the time `since`, including the leader itself.
    pub fn count(&self, leader: u64, since: Duration) -> usize {
        let followers = self.0.range((leader, 0)..=(leader, u64::MAX));
        1 + followers.filter(|(_, sent_at)| **sent_at >= since).count()
    }
}

/// Checks a read index that `node` has just sent, after `confirmations` members have accepted it as their leader.
pub fn check_read_quorum(node: &Node, index: u64, confirmations: usize) -> Result<(), String> {
    // The read may have been confirmed before the newest voter was promoted, or after one was removed.
    let voters = node.voters();
    if confirmations >= quorum(voters.saturating_sub(1)) || !has_steady_membership(node) {
        return Ok(());
    }
    Err(format!(
        "read index {index} is sent, and only {confirmations} of {voters} voters have confirmed the leader since the request"
    ))
}

/// Checks a member that has just sent a leadership transfer for `term`. Its successor waits for no leader lease.
pub fn check_transfer(node: &Node, term: u64) -> Result<(), String> {
    let is_voter = node.voting_status() == VotingStatus::Voter;
    if is_voter && node.term() == term && node.leads_undisputed() {
        return Err(format!("the leader lease of term {term} outlasts a leadership transfer"));
    }
    Ok(())
}

/// Whether `node` has itself committed its applied entries of `term`, with the voters that it has now.
pub fn leads_steadily(node: &Node, term: u64) -> bool {
    let status = node.status();
    status.is_leader && status.term == term && has_steady_membership(node)
}

/// Raft uses a membership as soon as it is in the log, so every entry must be applied.
fn has_steady_membership(node: &Node) -> bool {
    let (_, last) = node.log().state();
    let is_all_applied = last.is_some_and(|last| last.index == node.status().applied_index);
    is_all_applied && node.operation().is_none()
}
