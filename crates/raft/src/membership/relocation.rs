//! Whether a member that starts at a new address has moved, or is a copy of one that still runs: pure functions.
//!
//! A copied data directory has the identity of its original, so peers cannot tell the two apart. If both took
//! part, each could complete a quorum. A member at a new address is therefore held out of raft until
//! [`decide`] releases it.

use std::collections::BTreeSet;

use health::quorum_size;

/// What is found at the address that the membership lists for the member. A later variant outweighs an earlier
/// one when the member has several URLs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OldAddress {
    /// The connection is refused, or a different member responds.
    Vacated,
    /// No response: the host may be down or partitioned.
    Silent,
    /// A process with data of this cluster is starting there, and does not say yet which member it is.
    Starting,
    /// The address leads to the moving process itself.
    Own,
    /// Another process runs there as this member.
    Occupied,
}

/// The results of one round of probes.
#[derive(Clone, Debug)]
pub(super) struct MoveFacts {
    pub(super) member: u64,
    /// The voters; two sets during a membership change.
    pub(super) voters: Vec<BTreeSet<u64>>,
    pub(super) old_address: OldAddress,
    /// The members that received the announcement and did not find the original.
    pub(super) confirmed: BTreeSet<u64>,
    /// The members whose process responds without usable data, and which therefore cannot be in a quorum with the
    /// original.
    pub(super) lost: BTreeSet<u64>,
    /// The members that those peers list, and that they know to be removed. This member may have missed changes.
    pub(super) listed_by_peers: BTreeSet<u64>,
    pub(super) removed: BTreeSet<u64>,
    /// An earlier round or process found the original running.
    pub(super) is_known_copy: bool,
    /// The seeds lead to a known copy, and to no member with a quorum.
    pub(super) is_among_copies: bool,
    /// A peer's membership already has the new address, or no longer has the member.
    pub(super) is_decided: bool,
    /// The operator states that the original no longer runs. This stands in for voters that do not answer, and
    /// never overrides evidence of a copy.
    pub(super) is_operator_confirmed: bool,
}

impl MoveFacts {
    /// Whether `member` is known not to work with the original.
    fn is_apart(&self, member: u64) -> bool {
        self.confirmed.contains(&member) || self.lost.contains(&member)
    }
}

/// Whether a member at a new address may take part in raft.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum MoveDecision {
    /// The member takes part in raft.
    Release,
    /// The member is a copy and never takes part from this address. If the original is absent later, it may only be
    /// restarting.
    Copy,
    /// The member stays out of raft while its seeds are copies.
    AmongCopies,
    /// It stays out until more of these members answer, or the operator confirms the move.
    Unconfirmed(BTreeSet<u64>),
}

/// Decides whether the member may take part.
pub(super) fn decide(facts: &MoveFacts) -> MoveDecision {
    if facts.old_address == OldAddress::Occupied {
        return MoveDecision::Copy;
    }
    if facts.old_address == OldAddress::Own {
        return MoveDecision::Release;
    }
    if facts.is_known_copy {
        return MoveDecision::Copy;
    }
    if facts.is_among_copies {
        return MoveDecision::AmongCopies;
    }
    if facts.old_address == OldAddress::Vacated {
        return MoveDecision::Release;
    }
    let has_confirmation = facts.is_decided || is_confirmed(facts) || facts.is_operator_confirmed;
    if facts.old_address == OldAddress::Silent && has_confirmation {
        return MoveDecision::Release;
    }
    MoveDecision::Unconfirmed(members_to_reach(facts))
}

/// The members whose responses would confirm the move. A removed voter never responds, so the new members that keep it
/// awaited are named in its place.
fn members_to_reach(facts: &MoveFacts) -> BTreeSet<u64> {
    let awaited = awaited_voters(facts).into_iter().flatten();
    let silent: BTreeSet<u64> =
        awaited.filter(|id| *id != facts.member && !facts.is_apart(*id)).collect();
    if silent.is_disjoint(&facts.removed) {
        return silent;
    }
    let mut new_members = silent_new_members(facts);
    // This member may have been a learner when it left.
    new_members.remove(&facts.member);
    &(&silent - &facts.removed) | &new_members
}

/// The voters without those that were removed while this member was away, which can never confirm. A new member may
/// vote in their place, so they are left out only once every new member has confirmed or has lost its data.
fn awaited_voters(facts: &MoveFacts) -> Vec<BTreeSet<u64>> {
    let gone = if silent_new_members(facts).is_empty() {
        &facts.removed - &facts.confirmed
    } else {
        BTreeSet::new()
    };
    facts.voters.iter().map(|voters| voters - &gone).collect()
}

/// The members that this one does not know as voters, and that may work with the original.
fn silent_new_members(facts: &MoveFacts) -> BTreeSet<u64> {
    let is_accounted_for = |id: &u64| {
        facts.is_apart(*id)
            || facts.removed.contains(id)
            || facts.voters.iter().any(|voters| voters.contains(id))
    };
    facts.listed_by_peers.iter().copied().filter(|id| !is_accounted_for(id)).collect()
}

/// Whether the original, if it runs behind a partition, is left without a quorum there. The moving member's own
/// vote proves nothing: the original has it too.
fn is_confirmed(facts: &MoveFacts) -> bool {
    awaited_voters(facts).iter().all(|voters| {
        let others = || voters.iter().filter(|id| **id != facts.member);
        let confirmed = others().filter(|id| facts.is_apart(**id)).count();
        confirmed >= quorum_size(voters.len()) || confirmed == others().count()
    })
}

#[cfg(test)]
mod tests {
    use super::MoveDecision::*;
    use super::*;

    fn facts(voters: u64, old_address: OldAddress, confirmed: &[u64]) -> MoveFacts {
        MoveFacts {
            member: 1,
            voters: vec![(1..=voters).collect()],
            old_address,
            confirmed: confirmed.iter().copied().collect(),
            lost: BTreeSet::new(),
            listed_by_peers: BTreeSet::new(),
            removed: BTreeSet::new(),
            is_known_copy: false,
            is_among_copies: false,
            is_decided: false,
            is_operator_confirmed: false,
        }
    }

    #[test]
    fn a_silent_old_address_needs_a_quorum_without_the_moving_member_or_all_voters() {
        let silent = |voters, confirmed| decide(&facts(voters, OldAddress::Silent, confirmed));
        assert_eq!(silent(3, &[3]), Unconfirmed([2].into()));
        assert_eq!(silent(5, &[4, 5, 9]), Unconfirmed([2, 3].into()));
        assert_eq!(
            [silent(2, &[2]), silent(3, &[2, 3]), silent(5, &[3, 4, 5])],
            [const { Release }; 3]
        );
        let mut joint = facts(3, OldAddress::Silent, &[2, 3]);
        joint.voters.push([1, 2, 4].into());
        assert_eq!(decide(&joint), Unconfirmed([4].into()));
        assert_eq!(decide(&MoveFacts { is_decided: true, ..joint }), Release);
    }

    #[test]
    fn a_voter_that_has_lost_its_disk_is_not_awaited() {
        let without_3 = |voters, confirmed| {
            decide(&MoveFacts { lost: [3].into(), ..facts(voters, OldAddress::Silent, confirmed) })
        };
        assert_eq!(without_3(3, &[2]), Release);
        assert_eq!(
            without_3(3, &[]),
            Unconfirmed([2].into()),
            "the original and 2 may be a quorum"
        );
        assert_eq!(without_3(5, &[2, 4]), Release);
        assert_eq!(without_3(5, &[2]), Unconfirmed([4, 5].into()));
    }

    #[test]
    fn a_removed_voter_is_not_awaited_once_the_members_that_came_since_have_confirmed() {
        let without_3 = |listed: &[u64], confirmed| {
            let (listed_by_peers, removed) = (listed.iter().copied().collect(), [3].into());
            decide(&MoveFacts {
                listed_by_peers,
                removed,
                ..facts(3, OldAddress::Silent, confirmed)
            })
        };
        assert_eq!(without_3(&[1, 2], &[2]), Release);
        assert_eq!(without_3(&[1, 2, 4], &[2, 4]), Release);
        assert_eq!(
            without_3(&[1, 2, 4], &[2]),
            Unconfirmed([4].into()),
            "the original and 4 may be a quorum, and 3 cannot be made reachable"
        );
        assert_eq!(without_3(&[1, 2, 4], &[]), Unconfirmed([2, 4].into()));
        let (listed_by_peers, removed) = ([1, 2, 4].into(), [3].into());
        let learner =
            MoveFacts { member: 4, listed_by_peers, removed, ..facts(3, OldAddress::Silent, &[1]) };
        assert_eq!(decide(&learner), Unconfirmed([2].into()));
        assert_eq!(without_3(&[1, 2, 4], &[4]), Unconfirmed([2].into()));
    }

    #[test]
    fn a_member_that_came_since_and_has_lost_its_disk_is_not_awaited() {
        let with_lost_4 = |confirmed| {
            decide(&MoveFacts {
                listed_by_peers: [1, 2, 4].into(),
                removed: [3].into(),
                lost: [4].into(),
                ..facts(3, OldAddress::Silent, confirmed)
            })
        };
        assert_eq!(with_lost_4(&[2]), Release);
        assert_eq!(with_lost_4(&[]), Unconfirmed([2].into()), "the original and 2 may be a quorum");
    }

    #[test]
    fn vacated_old_address_needs_no_confirmation_and_a_starting_member_there_is_awaited() {
        assert_eq!(decide(&facts(3, OldAddress::Vacated, &[])), Release);
        assert_eq!(decide(&facts(3, OldAddress::Starting, &[2, 3])), Unconfirmed([].into()));
    }

    #[test]
    fn operator_confirmation_overrides_only_an_unreachable_old_address() {
        let stated = |old| MoveFacts { is_operator_confirmed: true, ..facts(3, old, &[2]) };
        let silent = || stated(OldAddress::Silent);
        assert_eq!(decide(&silent()), Release);
        assert_eq!(decide(&stated(OldAddress::Occupied)), Copy);
        assert_eq!(decide(&stated(OldAddress::Starting)), Unconfirmed([3].into()));
        assert_eq!(decide(&MoveFacts { is_known_copy: true, ..silent() }), Copy);
        assert_eq!(decide(&MoveFacts { is_among_copies: true, ..silent() }), AmongCopies);
    }

    #[test]
    fn copy_remains_a_copy_while_its_original_restarts() {
        assert_eq!(decide(&facts(3, OldAddress::Occupied, &[2, 3])), Copy);
        let later = |old| decide(&MoveFacts { is_known_copy: true, ..facts(3, old, &[2, 3]) });
        assert_eq!([later(OldAddress::Vacated), later(OldAddress::Silent)], [Copy, Copy]);
        assert_eq!(later(OldAddress::Own), Release, "it was restored in the original's place");
        let among = MoveFacts { is_among_copies: true, ..facts(3, OldAddress::Vacated, &[2, 3]) };
        assert_eq!(decide(&among), AmongCopies);
    }
}
