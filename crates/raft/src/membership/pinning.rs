//! Records the incarnations of members that did not send a join request. The leader pins each one on first contact
//! and then adds it to the membership, so that members that have never connected to each other enforce it too.

use std::collections::BTreeMap;

use openraft::ChangeMembers;

use super::Controller;
use crate::model::types::{Peer, StoredMembership};

/// The members whose incarnation is missing from the membership.
pub(crate) struct UnrecordedIncarnations {
    pub(crate) known: BTreeMap<u64, Peer>,
    /// The number of those members whose incarnation this member does not know either.
    pub(crate) unknown: usize,
}

impl Controller {
    pub(crate) fn unrecorded_incarnations(
        &self,
        membership: &StoredMembership,
    ) -> UnrecordedIncarnations {
        let mut unrecorded = UnrecordedIncarnations { known: BTreeMap::new(), unknown: 0 };
        for (id, peer) in membership.nodes().filter(|(_, peer)| peer.incarnation.is_none()) {
            match self.shared.local.incarnation_of(*id, peer) {
                Some(known) => {
                    let peer = Peer { incarnation: Some(known.0), ..peer.clone() };
                    unrecorded.known.insert(*id, peer);
                }
                None => unrecorded.unknown += 1,
            }
        }
        unrecorded
    }

    /// Whether to record the known incarnations now: all are known, or the remaining members have not connected
    /// within an election timeout. A new cluster then needs one membership change instead of one per member.
    pub(crate) fn is_time_to_record(&self, unrecorded: &UnrecordedIncarnations) -> bool {
        let settled = self
            .shared
            .leads_since()
            .is_some_and(|at| at.elapsed() >= self.shared.election_timeout);
        !unrecorded.known.is_empty() && (unrecorded.unknown == 0 || settled)
    }

    /// Adds the incarnations to the membership. The caller holds `changing`.
    pub(crate) async fn record_incarnations(
        &self,
        unrecorded: UnrecordedIncarnations,
    ) -> Result<(), api::Error> {
        self.change_membership(ChangeMembers::SetNodes(unrecorded.known)).await.map(|_| ())
    }
}
