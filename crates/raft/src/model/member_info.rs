//! A member as clients see it.

use std::collections::BTreeSet;

use store::{MemberAttributes, MemberId};

use crate::model::placement::Placement;
use crate::model::types::StoredMembership;

/// A member as clients see it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberInfo {
    /// The member ID.
    pub id: MemberId,
    /// The member's name; empty until the member has started once.
    pub name: String,
    /// The member's peer URLs.
    pub peer_urls: Vec<String>,
    /// The member's client URLs; empty until the member has started once.
    pub client_urls: Vec<String>,
    /// Whether clients see the member as a learner. As in etcd, a member that was added as a voter and has not
    /// started yet is shown as a voter; it cannot receive requests anyway.
    pub is_learner: bool,
    /// The member is currently a voter.
    pub votes: bool,
    /// The member is a voter, or will be promoted automatically once it has caught up.
    pub is_to_vote: bool,
    /// The member is a learner that stays one, and serves all requests.
    pub is_replica: bool,
    /// What the member has last reported; `None` if it has not responded since this member started.
    pub placement: Option<Placement>,
}

impl MemberInfo {
    /// Whether the member has published its name or client URLs.
    pub fn is_started(&self) -> bool {
        !self.name.is_empty() || !self.client_urls.is_empty()
    }

    /// The member's zone, if it is known.
    pub fn zone(&self) -> Option<&str> {
        self.placement.as_ref()?.zone.as_deref()
    }

    /// Whether the member is known to be a voter of priority 0.
    pub fn is_tiebreaker(&self) -> bool {
        self.votes && self.placement.as_ref().is_some_and(Placement::is_tiebreaker)
    }
}

/// Lists the members by ID, with their published names and client URLs.
pub(crate) fn listed(
    membership: &StoredMembership,
    attributes: &[MemberAttributes],
) -> Vec<MemberInfo> {
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    membership
        .nodes()
        .map(|(id, peer)| {
            let known = attributes.iter().find(|known| known.member.0 == *id);
            let votes = voters.contains(id);
            let mut member = MemberInfo {
                id: MemberId(*id),
                name: known.map(|known| known.name.clone()).unwrap_or_default(),
                peer_urls: peer.peer_urls.clone(),
                client_urls: known.map(|known| known.client_urls.clone()).unwrap_or_default(),
                votes,
                is_to_vote: votes || peer.becomes_voter,
                ..MemberInfo::default()
            };
            member.is_learner = !votes && (!member.is_to_vote || member.is_started());
            member
        })
        .collect()
}
