//! The placements of this member and of its peers, as far as they have responded since this member started.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use crate::model::member_info::MemberInfo;
use crate::model::placement::{Placement, WantedRole};
use crate::model::types::StoredMembership;

/// The zones of removed voters that are remembered: as many as a cluster has voters.
const VACATED_MAX: usize = 7;

/// Every member's placement.
pub(crate) struct Placements {
    member: u64,
    pub(crate) own: Placement,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    peers: BTreeMap<u64, Placement>,
    voters: BTreeSet<u64>,
    /// The zones of the removed voters that no new voter has followed yet, oldest first.
    vacated: Vec<String>,
}

impl Placements {
    pub(crate) fn new(member: u64, own: Placement) -> Self {
        Self { member, own, known: Mutex::default() }
    }

    pub(crate) fn record(&self, peer: u64, placement: Placement) {
        self.known.lock().peers.insert(peer, placement);
    }

    pub(crate) fn of(&self, member: u64) -> Option<Placement> {
        if member == self.member {
            return Some(self.own.clone());
        }
        self.known.lock().peers.get(&member).cloned()
    }

    /// See [`Placement::priority`]. The default if it is not known.
    pub(crate) fn priority(&self, member: u64) -> u8 {
        self.of(member).unwrap_or_default().priority()
    }

    pub(crate) fn vacated_zones(&self) -> Vec<String> {
        self.known.lock().vacated.clone()
    }

    /// Forgets the members that are gone, and notes in which zones voters are missing.
    pub(crate) fn follow(&self, membership: &StoredMembership) {
        let Known { peers, voters, vacated } = &mut *self.known.lock();
        let before = std::mem::replace(voters, membership.voter_ids().collect());
        let zone_of = |id: &u64| {
            if *id == self.member { self.own.zone.clone() } else { peers.get(id)?.zone.clone() }
        };
        vacated.extend(before.difference(voters).filter_map(zone_of));
        for zone in voters.difference(&before).map(zone_of) {
            if !vacated.is_empty() {
                let same = vacated.iter().position(|it| Some(it) == zone.as_ref());
                vacated.remove(same.unwrap_or(0));
            }
        }
        vacated.drain(..vacated.len().saturating_sub(VACATED_MAX));
        peers.retain(|id, _| membership.get_node(id).is_some());
    }

    /// Fills in the placement of a listed member, and whether it is a replica.
    pub(crate) fn describe(&self, member: &mut MemberInfo) {
        member.placement = self.of(member.id.0);
        // Where the voters are limited, all members have the same settings.
        let is_limited = self.own.voters_max.is_some();
        let serves =
            member.placement.as_ref().map_or(is_limited, |it| it.role != WantedRole::Voter);
        member.is_replica = serves && !member.is_to_vote;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::types::{Membership, Peer};

    #[test]
    fn zone_of_a_removed_voter_is_vacant_until_another_voter_follows() {
        let placements = Placements::new(1, Placement::default());
        for (id, zone) in [(2, "a"), (3, "b"), (4, "b"), (5, "c")] {
            placements
                .record(id, Placement { zone: Some(zone.to_owned()), ..Placement::default() });
        }
        let vacated_after = |voters: &[u64], nodes: &[u64]| {
            let nodes = BTreeMap::from_iter(nodes.iter().map(|id| (*id, Peer::default())));
            let membership = Membership::new(vec![voters.iter().copied().collect()], nodes);
            placements.follow(&StoredMembership::new(None, membership.expect("voters are nodes")));
            placements.vacated_zones().concat()
        };
        assert_eq!(vacated_after(&[1, 2, 3], &[1, 2, 3, 4, 5]), "");
        assert_eq!(vacated_after(&[1], &[1, 4, 5]), "ab");
        assert_eq!(placements.of(2), None);
        assert_eq!(vacated_after(&[1, 4], &[1, 4, 5]), "a");
        assert_eq!(vacated_after(&[1, 4, 5], &[1, 4, 5]), "");
    }
}
