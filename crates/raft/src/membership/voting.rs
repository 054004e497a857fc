//! Decides when a member that was added as a voter starts to vote.
//!
//! With an even number of voters, one more does not increase the quorum size. The new member then votes from the
//! moment it is added, so if another voter fails permanently before the new one has caught up or even started, the
//! rest can still form a quorum with it. With an odd number the quorum size would increase, so the new member stays
//! a learner until it has caught up. That costs no availability: any voters that form a quorum with its vote also
//! form one without it.

use std::collections::{BTreeMap, BTreeSet};

use api::Error;
use openraft::{ChangeMembers, EntryPayload, Precondition};

use super::Controller;
use super::admission::Liveness;
use crate::membership::members::change_error;
use crate::model::types::{Membership, Peer, StoredMembership};

/// Whether one more voter increases the quorum size. True in a joint configuration, which has two quorums and must
/// be completed first.
pub(crate) fn raises_majority(membership: &StoredMembership) -> bool {
    match membership.get_joint_config().as_slice() {
        [voters] => voters.len() % 2 == 1,
        _ => true,
    }
}

/// The same membership with `member` as a voter. It is an existing member, or is added with `joining_member`.
///
/// # Errors
/// [`Error::MemberNotFound`] if `member` does not exist and `joining_member` is `None`.
fn with_vote(
    known: &StoredMembership,
    member: u64,
    joining_member: Option<Peer>,
) -> Result<Membership, Error> {
    let voters: BTreeSet<u64> = known.voter_ids().chain([member]).collect();
    let nodes = known.nodes().map(|(id, peer)| (*id, peer.clone()));
    let joining_member = joining_member.map(|peer| (member, peer));
    let nodes: BTreeMap<u64, Peer> = nodes.chain(joining_member).collect();
    Membership::new(vec![voters], nodes).map_err(|_| Error::MemberNotFound)
}

impl Controller {
    /// Adds a member: as a voter if it is meant to vote and the quorum size does not increase, otherwise as a
    /// learner.
    pub(crate) async fn add_to_membership(&self, member: u64, peer: Peer) -> Result<(), Error> {
        if peer.becomes_voter && !raises_majority(&self.effective_membership().await?) {
            return self.append_vote(member, Some(peer)).await;
        }
        self.commit_own_term().await?;
        self.shared.raft.add_learner(member, peer, false).await.map(|_| ()).map_err(change_error)
    }

    /// Promotes a learner to a voter.
    pub(crate) async fn give_vote(&self, member: u64) -> Result<(), Error> {
        self.append_vote(member, None).await
    }

    /// Adds a voter with a single log entry. A joint configuration needs both quorums, so a voter that fails
    /// between its two entries could cause quorum loss.
    async fn append_vote(&self, member: u64, joining_member: Option<Peer>) -> Result<(), Error> {
        self.commit_own_term().await?;
        let known = self.effective_membership().await?;
        self.append_after(&known, with_vote(&known, member, joining_member)?).await
    }

    /// Makes a follower a learner that stays one.
    pub(super) async fn withdraw_vote(&self, member: u64) -> Result<(), Error> {
        let known = self.effective_membership().await?;
        let peer = known.get_node(&member).ok_or(Error::MemberNotFound)?;
        // First, or the learner would be promoted again. openraft cannot change a record and the voters in one entry.
        if peer.becomes_voter {
            let record = BTreeMap::from([(member, Peer { becomes_voter: false, ..peer.clone() })]);
            self.change_membership(ChangeMembers::SetNodes(record)).await?;
        }
        self.commit_own_term().await?;
        let known = self.effective_membership().await?;
        let voters: BTreeSet<u64> = known.voter_ids().filter(|id| *id != member).collect();
        let nodes = BTreeMap::from_iter(known.nodes().map(|(id, peer)| (*id, peer.clone())));
        let next = Membership::new(vec![voters], nodes).map_err(|_| Error::MemberNotFound)?;
        self.append_after(&known, next).await
    }

    /// Appends `next`, unless the membership has changed since `known`.
    async fn append_after(&self, known: &StoredMembership, next: Membership) -> Result<(), Error> {
        let is_unchanged =
            Precondition::LastMembershipLogId { last_membership_log_id: *known.log_id() };
        let appending =
            self.shared.raft.append_membership(next, EntryPayload::Blank, [is_unchanged]);
        appending.await.map(|_| ()).map_err(change_error)
    }

    /// openraft refuses a membership change until this leader has committed an entry of its own term.
    pub(super) async fn commit_own_term(&self) -> Result<(), Error> {
        if !self.shared.leads_for_certain() {
            let index = self.shared.leader_read_index().await?;
            self.shared.local.machine.wait_applied(index).await;
        }
        Ok(())
    }

    /// The newest membership in the log, read from raft's state because the metrics may lag by one change.
    async fn effective_membership(&self) -> Result<StoredMembership, Error> {
        let asked =
            self.shared.raft.with_raft_state(|state| state.membership_state.effective().clone());
        asked.await.map(|known| known.as_ref().clone()).map_err(|_| Error::Stopped)
    }

    /// Picks the learner to promote: the first that has caught up. If one more voter does not increase the quorum
    /// size, any of them qualifies, preferably a live one.
    pub(crate) fn next_voter(&self, joining_members: &[u64]) -> Option<u64> {
        let candidates = || joining_members.iter().copied();
        if let Some(ready) = candidates().find(|id| self.has_caught_up(*id)) {
            return Some(ready);
        }
        if raises_majority(&self.shared.membership()) {
            return None;
        }
        candidates().max_by_key(|id| self.liveness_of(*id) == Liveness::Alive)
    }

    /// Whether a member has the log up to the newest membership change. A member that was added as a voter and is
    /// still far behind cannot acknowledge new entries yet.
    pub(crate) fn takes_part(&self, member: u64, membership: &StoredMembership) -> bool {
        let changed = membership.log_id().map_or(0, |log_id| log_id.index);
        member == self.shared.local.member || self.shared.progress_of(member).0 >= changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn membership(voters: &[&[u64]], nodes: &[u64]) -> StoredMembership {
        let voters = voters.iter().map(|set| BTreeSet::from_iter(set.iter().copied())).collect();
        let nodes: BTreeMap<u64, Peer> = nodes.iter().map(|id| (*id, Peer::default())).collect();
        StoredMembership::new(None, Membership::new(voters, nodes).expect("voters have nodes"))
    }

    #[test]
    fn extra_voter_increases_the_quorum_of_an_odd_cluster() {
        for (voters, raises) in [(1, true), (2, false), (3, true), (4, false), (5, true)] {
            let ids: Vec<u64> = (1..=voters).collect();
            // Learners do not count.
            let nodes: Vec<u64> = (1..=voters + 1).collect();
            assert_eq!(raises_majority(&membership(&[&ids], &nodes)), raises, "{voters}");
        }
        assert!(raises_majority(&membership(&[&[1, 2], &[1, 2, 3]], &[1, 2, 3])));
    }

    #[test]
    fn vote_is_given_to_an_existing_or_newly_added_member() {
        let known = membership(&[&[1, 2]], &[1, 2, 3]);
        let promoted = with_vote(&known, 3, None).expect("a learner");
        assert_eq!(promoted.get_joint_config(), &[BTreeSet::from([1, 2, 3])]);
        let peer = Peer { becomes_voter: true, ..Peer::default() };
        let added = with_vote(&known, 4, Some(peer.clone())).expect("a joining member");
        assert_eq!(added.get_joint_config(), &[BTreeSet::from([1, 2, 4])]);
        assert_eq!(added.get_node(&4), Some(&peer));
        assert_eq!(with_vote(&known, 4, None), Err(Error::MemberNotFound));
    }
}
