//! The initial state of a data directory restored from a backup: cluster ID, membership and log position. All
//! members restored from the same backup get the same values.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use lineage::Record;
use sha1::Digest;
use storage::{Incarnation, LogPosition};
use store::MemberId;

use crate::log::{from_position, to_position};
use crate::model::codec::{Wire, log_id};
use crate::model::ids::first_eight;
use crate::model::lineage::Lineage;
use crate::model::types::{Membership, Peer, StoredMembership};
use crate::state_machine::ClusterMembership;

/// The term before the first election, as in a newly bootstrapped cluster.
const TERM: u64 = 0;
/// One more than the index of the bootstrap entry, so that the two are never confused.
const INDEX: u64 = 1;

/// The log position of a restored state.
pub fn restored_position() -> LogPosition {
    to_position(log_id(TERM, INDEX))
}

/// A member of a restored cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoredMember {
    /// The member ID.
    pub id: MemberId,
    /// The member's peer URLs.
    pub peer_urls: Vec<String>,
    /// Set only in a single-member cluster. In a larger one the members do not know each other's incarnations yet,
    /// and all must start with the same membership.
    pub incarnation: Option<Incarnation>,
}

/// Encodes the membership of a restored cluster, as an entry at `position`. All members are voters.
///
/// # Panics
/// If `members` is empty.
pub fn restored_membership(
    members: &[RestoredMember],
    position: LogPosition,
    record: Record,
) -> Bytes {
    let voters: BTreeSet<u64> = members.iter().map(|member| member.id.0).collect();
    let peer = |member: &RestoredMember| Peer {
        peer_urls: member.peer_urls.clone(),
        becomes_voter: true,
        incarnation: member.incarnation.map(|incarnation| incarnation.0),
    };
    let nodes: BTreeMap<u64, Peer> =
        members.iter().map(|member| (member.id.0, peer(member))).collect();
    let membership = Membership::new(vec![voters], nodes).expect("voters are nodes, one at least");
    let stored = StoredMembership::new(Some(from_position(position)), membership);
    let lineage = Lineage { record, ..Lineage::default() };
    ClusterMembership { stored, lineage, ..ClusterMembership::default() }.to_bytes()
}

/// The ID of a restored cluster. `origin` identifies the backup. Members bootstrapped from empty directories or
/// restored from another backup get a different cluster ID, so their states are never mixed. A single member adds its
/// incarnation to `origin`: a repeated restore would otherwise go back to earlier revisions under the same ID.
pub fn restored_cluster_id(members: &[MemberId], origin: &[u8]) -> u64 {
    let mut ids: Vec<u64> = members.iter().map(|member| member.0).collect();
    ids.sort_unstable();
    first_eight(|hash| {
        ids.iter().for_each(|id| hash.update(id.to_be_bytes()));
        hash.update(origin);
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::ids::cluster_id;
    use crate::state_machine::stored_membership;

    #[test]
    fn restored_cluster_has_its_members_and_a_different_id_than_a_bootstrapped_one() {
        let ids = [MemberId(2), MemberId(1)];
        let members = ids.map(|id| RestoredMember {
            id,
            peer_urls: vec![format!("http://{id}")],
            incarnation: None,
        });
        let stored = stored_membership(Some(restored_membership(
            &members,
            restored_position(),
            Record::default(),
        )))
        .expect("our own");
        assert_eq!(stored.stored.voter_ids().collect::<Vec<_>>(), [1, 2]);
        assert_eq!(stored.stored.get_node(&1).expect("a node").peer_urls, ["http://1"]);
        assert_eq!(stored.stored.log_id().map(to_position), Some(restored_position()));

        let restored = restored_cluster_id(&ids, b"backup");
        assert_eq!(restored, restored_cluster_id(&[MemberId(1), MemberId(2)], b"backup"));
        assert_ne!(restored, restored_cluster_id(&ids, b"another"));
        assert_ne!(restored, cluster_id(&ids));
    }
}
