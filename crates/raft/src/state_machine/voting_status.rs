//! Whether a member votes.

use crate::model::placement::WantedRole;
use crate::model::types::StoredMembership;
use crate::state_machine::ClusterMembership;

/// A member's voting status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VotingStatus {
    /// The member votes.
    Voter,
    /// The member does not vote, and serves all requests.
    Replica,
    /// The member was added as a learner and does not vote.
    Learner,
    /// The member will be promoted once it has caught up, or has not received its membership yet.
    Joining,
    /// The member was removed, or its removal is in its log and about to be committed.
    Removed,
}

impl VotingStatus {
    /// Whether the member serves the requests that need the cluster: writes, watches and linearizable reads.
    pub fn serves_all(self) -> bool {
        matches!(self, Self::Voter | Self::Replica)
    }

    /// The status of a member that wants `role`.
    pub(crate) fn wanting(self, role: WantedRole) -> Self {
        if self == Self::Learner && role != WantedRole::Voter { Self::Replica } else { self }
    }

    /// Compares the newest membership in the log with the applied one. A member that is only in the applied
    /// membership is being removed; a member that is in neither is joining.
    pub(crate) fn of(own: u64, newest: &StoredMembership, applied: &ClusterMembership) -> Self {
        // Called for every request, so avoid building a set of all voters.
        if newest.get_joint_config().iter().any(|voters| voters.contains(&own)) {
            return Self::Voter;
        }
        let was_listed = || applied.stored.get_node(&own).is_some() || applied.has_tombstone(own);
        match newest.get_node(&own) {
            Some(peer) if !peer.becomes_voter => Self::Learner,
            None if was_listed() => Self::Removed,
            _ => Self::Joining,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::model::types::{Membership, Peer};

    const OWN: u64 = 7;

    fn membership(voters: &[u64], nodes: &[u64]) -> StoredMembership {
        let voters = vec![BTreeSet::from_iter(voters.iter().copied())];
        let nodes: BTreeMap<u64, Peer> = nodes.iter().map(|id| (*id, Peer::default())).collect();
        StoredMembership::new(None, Membership::new(voters, nodes).expect("voters have nodes"))
    }

    fn applied(voters: &[u64], nodes: &[u64]) -> ClusterMembership {
        ClusterMembership { stored: membership(voters, nodes), ..Default::default() }
    }

    #[test]
    fn a_voter_votes_before_its_promotion_is_applied() {
        let newest = membership(&[1, OWN], &[1, OWN]);
        assert_eq!(VotingStatus::of(OWN, &newest, &applied(&[1], &[1, OWN])), VotingStatus::Voter);
    }

    #[test]
    fn joining_member_is_not_reported_as_removed() {
        let before = membership(&[1], &[1]);
        assert_eq!(VotingStatus::of(OWN, &before, &applied(&[1], &[1])), VotingStatus::Joining);
        let added = membership(&[1], &[1, OWN]);
        assert_eq!(VotingStatus::of(OWN, &added, &applied(&[1], &[1])), VotingStatus::Learner);
    }

    /// Regression test: a voter being removed briefly returned the "not supported for learner" error. Clients do
    /// not retry that error on another endpoint, and etcd never returns it in this case.
    #[test]
    fn member_being_removed_is_not_a_learner() {
        let without = membership(&[1], &[1]);
        let before = applied(&[1, OWN], &[1, OWN]);
        assert_eq!(VotingStatus::of(OWN, &without, &before), VotingStatus::Removed);
        let mut after = before;
        after.advance(without.clone(), |_| None);
        assert_eq!(VotingStatus::of(OWN, &without, &after), VotingStatus::Removed);
    }
}
