//! How a leader confirms a read index without heartbeats (docs/design/decisions/0023).
//!
//! A voter whose saved vote is still for this leader has helped elect no later one. If that holds for a quorum after
//! a read has arrived, no later leader had committed anything at its arrival. openraft's heartbeats prove the same,
//! but it keeps only one in flight, and cannot count the follower that asks.

use std::sync::Arc;

use api::Error;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use health::VoterSet;
use openraft::{RaftState, ServerState};

use crate::consensus::Shared;
use crate::model::codec::Wire;
use crate::model::participation::Action;
use crate::model::types::{StoredMembership, TypeConfig, Vote};
use crate::peer::{LinkError, SAVED_VOTE};

/// A read index, and the members known to have followed its leader after the read arrived.
struct ReadQuorum {
    index: u64,
    vote: Vote,
    membership: Arc<StoredMembership>,
    confirmed: Vec<u64>,
}

impl ReadQuorum {
    /// `None` unless `own` leads, has committed an entry of its term, and has no uncommitted membership.
    fn begin(state: &RaftState<TypeConfig>, own: u64) -> Option<Self> {
        let (vote, committed) = (*state.vote_ref(), state.local_committed()?);
        let membership = state.membership_state.effective().clone();
        let leads = state.server_state == ServerState::Leader
            && vote == Vote::new_committed(committed.leader_id.term, own);
        let is_settled = membership.log_id().as_ref() <= Some(committed);
        (leads && is_settled).then(|| Self {
            index: committed.index,
            vote,
            membership,
            confirmed: vec![own],
        })
    }

    /// Counts `member` if its saved vote is for this leader, and returns whether it is.
    fn count(&mut self, member: u64, saved: Option<Vote>) -> bool {
        let follows = saved == Some(self.vote);
        if follows {
            self.confirmed.push(member);
        }
        follows
    }

    fn is_reached(&self) -> bool {
        let voters = VoterSet::joint(self.membership.get_joint_config());
        voters.is_quorum(|id| self.confirmed.contains(*id))
    }
}

impl Shared {
    /// This member's saved vote: the payload of its ReadIndex requests, and its response to [`SAVED_VOTE`].
    pub(crate) fn saved_vote(&self) -> Result<Bytes, Error> {
        let refusal = |error: std::io::Error| Error::Unavailable(error.to_string());
        self.local.check(Action::ReadIndex).map_err(refusal)?;
        Ok(self.log_reader.saved_vote().to_bytes())
    }

    /// The index that a read on member `from` has to wait for. `saved_vote` is that member's [`Self::saved_vote`]
    /// from after the read arrived, or empty.
    pub(crate) async fn read_index_for(&self, from: u64, saved_vote: Bytes) -> Result<u64, Error> {
        let own = self.local.member;
        let begun = self.raft.with_raft_state(move |state| ReadQuorum::begin(state, own)).await;
        if let Some(mut quorum) = begun.map_err(|_| Error::Stopped)? {
            quorum.count(from, parse_vote(saved_vote));
            if !quorum.is_reached() {
                self.ask_voters(&mut quorum).await;
            }
            if quorum.is_reached() && self.local.may(Action::ReadIndex) {
                return Ok(quorum.index);
            }
        }
        self.leader_read_index().await
    }

    /// Asks the other voters until the quorum is reached. Gives up at the first that has another vote or refuses,
    /// because the rest may never respond.
    async fn ask_voters(&self, quorum: &mut ReadQuorum) {
        // Requests to a silent voter would pile up on its connection.
        let responds =
            |id: &u64| self.local.unanswered(*id).is_some_and(|it| it < self.election_timeout);
        let ask = |id| async move {
            (id, self.call_peer(id, SAVED_VOTE, Bytes::new(), self.election_timeout).await)
        };
        let missing = quorum.membership.voter_ids().filter(|id| !quorum.confirmed.contains(id));
        let mut responses: FuturesUnordered<_> = missing.filter(responds).map(ask).collect();
        while let Some((id, response)) = responses.next().await {
            let saved = match response {
                Ok(payload) => parse_vote(payload),
                Err(LinkError::Failed(_)) => None,
                Err(LinkError::NotSent(_) | LinkError::Unknown(_)) => continue,
            };
            if !quorum.count(id, saved) || quorum.is_reached() {
                return;
            }
        }
    }
}

fn parse_vote(mut payload: Bytes) -> Option<Vote> {
    Option::parse(&mut payload).ok().flatten()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::model::types::{Membership, Peer};

    /// Whether member 1, the leader of term 7, has a quorum once `others` have reported `saved`. Members up to 6 that
    /// are not in `voters` are learners.
    fn is_reached(voters: &[&[u64]], others: &[u64], saved: Vote) -> bool {
        let nodes: BTreeMap<_, _> = (1..=6).map(|id| (id, Peer::default())).collect();
        let sets = voters.iter().map(|set| set.iter().copied().collect()).collect();
        let membership = StoredMembership::new(None, Membership::new(sets, nodes).unwrap()).into();
        let mut quorum = ReadQuorum { index: 9, vote: leader(), membership, confirmed: vec![1] };
        for id in others {
            quorum.count(*id, parse_vote(Some(saved).to_bytes()));
        }
        quorum.is_reached()
    }

    fn leader() -> Vote {
        Vote::new_committed(7, 1)
    }

    #[test]
    fn quorum_is_a_majority_of_every_set_of_voters() {
        let three: &[u64] = &[1, 2, 3];
        assert!(is_reached(&[three], &[2], leader()));
        assert!(!is_reached(&[three], &[4, 5], leader()), "learners");
        assert!(!is_reached(&[&[1, 2, 3, 4]], &[2, 2], leader()), "one voter twice");
        assert!(!is_reached(&[&[2, 3, 4]], &[2], leader()), "the leader no longer votes");
        assert!(!is_reached(&[three, &[1, 3, 4]], &[2], leader()));
        assert!(is_reached(&[three, &[1, 3, 4]], &[2, 4], leader()));
    }

    #[test]
    fn only_a_vote_for_this_leader_in_this_term_counts() {
        for saved in [Vote::new(8, 3), Vote::new_committed(8, 1), Vote::new_committed(6, 1)] {
            assert!(!is_reached(&[&[1, 2, 3]], &[2], saved), "{saved}");
        }
        assert_eq!(parse_vote(Bytes::new()), None, "a request without a vote");
    }
}
