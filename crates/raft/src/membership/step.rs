//! The next step of an open operation: a pure function of its record, the membership and the leader's view of the
//! joining member.

use super::quorum::RemovalSafety;
use super::voting::raises_majority;
use crate::model::operation::{OpenOperation, OperationKind};
use crate::model::types::{Peer, StoredMembership};

/// Why the leader stops waiting for a joining member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JoinFailure {
    /// There has been no contact for too long.
    Silent,
    /// The member responds but has made no progress for too long.
    Stalled,
}

/// The inputs of [`next_step`].
pub(crate) struct StepInputs<'a> {
    pub(crate) operation: &'a OpenOperation,
    /// The newest membership in the log.
    pub(crate) membership: &'a StoredMembership,
    /// The operation's member was removed permanently.
    pub(crate) has_tombstone: bool,
    /// Whether the member that the operation removes can be removed now. This was checked when the operation began,
    /// but possibly by another leader, and liveness may have changed since.
    pub(crate) removal_safety: RemovalSafety,
    /// The joining member has nearly all of the log.
    pub(crate) has_caught_up: bool,
    /// The leader has heard from the joining member in its own term, within two election timeouts.
    pub(crate) is_responsive: bool,
    /// Any problem with the joining member that the current leader has observed.
    pub(crate) join_failure: Option<JoinFailure>,
    /// The leader's clock, seconds since 1970.
    pub(crate) now_s: u64,
}

/// The next step of an operation. Every step is safe to repeat, because it is derived from the state it changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Complete a joint configuration.
    Settle,
    /// Wait until the members' liveness is known.
    Wait,
    /// Remove a member.
    Remove(u64),
    /// Add the joining member, as a voter if that does not increase the quorum size.
    Add(u64, Peer),
    /// Wait until the joining member has caught up.
    CatchUp,
    /// Promote the member to a voter.
    Promote(u64),
    /// Change a member's peer URLs.
    Move(u64, Peer),
    /// Roll back: remove the joining member again.
    RollBack(u64),
    /// The operation is no longer safe and has changed nothing yet: abort it.
    Abort,
    /// Nothing is left to do.
    Close,
}

impl Step {
    /// The phase name shown to operators.
    pub(crate) fn phase(&self) -> &'static str {
        match self {
            Self::Settle => "settling",
            Self::Wait => "waiting",
            Self::Remove(_) => "removing",
            Self::Add(..) => "adding",
            Self::CatchUp => "catching-up",
            Self::Promote(_) => "promoting",
            Self::Move(..) => "moving",
            Self::RollBack(_) => "rolling-back",
            Self::Abort => "giving-up",
            Self::Close => "closing",
        }
    }
}

/// Returns the next step of the open membership operation. Pure, so a new leader resumes from the same facts.
pub(crate) fn next_step(facts: &StepInputs<'_>) -> Step {
    let (operation, membership) = (facts.operation, facts.membership);
    if membership.get_joint_config().len() > 1 {
        return Step::Settle;
    }
    match operation.kind {
        OperationKind::Join | OperationKind::Replace => joining_member(facts),
        OperationKind::Remove | OperationKind::Leave => {
            if holds(membership, operation.member) {
                remove_from_membership(facts, operation.member)
            } else {
                Step::Close
            }
        }
        OperationKind::Promote => match membership.get_node(&operation.member) {
            Some(_) if !votes(membership, operation.member) => Step::Promote(operation.member),
            _ => Step::Close,
        },
        OperationKind::Move => match membership.get_node(&operation.member) {
            Some(peer) if peer.peer_urls != operation.peer_urls => {
                let peer = Peer { peer_urls: operation.peer_urls.clone(), ..peer.clone() };
                Step::Move(operation.member, peer)
            }
            _ => Step::Close,
        },
    }
}

/// The steps of a join or replacement: remove the replaced member, add the new one, wait for it to catch up, and
/// promote it if it is a learner. A member that was added as a voter is also removed again if it never connects.
fn joining_member(facts: &StepInputs<'_>) -> Step {
    let (operation, membership) = (facts.operation, facts.membership);
    let member = operation.member;
    if facts.has_tombstone {
        return Step::Close;
    }
    let is_late = facts.now_s >= operation.deadline_s;
    if holds(membership, member) {
        let is_late = is_late || facts.join_failure == Some(JoinFailure::Stalled);
        if votes(membership, member) {
            return joining_voter(facts, is_late);
        }
        return joining_learner(facts, is_late);
    }
    if is_late {
        return Step::Close;
    }
    if let Some(old) = operation.replaces
        && holds(membership, old)
    {
        return remove_from_membership(facts, old);
    }
    let peer = Peer {
        peer_urls: operation.peer_urls.clone(),
        becomes_voter: true,
        incarnation: operation.incarnation,
    };
    Step::Add(member, peer)
}

fn joining_voter(facts: &StepInputs<'_>, is_late: bool) -> Step {
    if facts.has_caught_up {
        return Step::Close;
    }
    if facts.join_failure == Some(JoinFailure::Silent) {
        return Step::RollBack(facts.operation.member);
    }
    // The member is alive but slow, and the quorum may need its vote.
    if is_late && facts.is_responsive {
        return Step::Close;
    }
    // Wait until the voter responds or times out: nothing else removes a voter that never starts.
    Step::CatchUp
}

fn joining_learner(facts: &StepInputs<'_>, is_late: bool) -> Step {
    let member = facts.operation.member;
    if facts.has_caught_up {
        return Step::Promote(member);
    }
    if is_late || facts.join_failure == Some(JoinFailure::Silent) {
        return Step::RollBack(member);
    }
    if !raises_majority(facts.membership) {
        return Step::Promote(member);
    }
    Step::CatchUp
}

/// Removes `member` if that is still safe; otherwise aborts the operation before it has changed anything.
fn remove_from_membership(facts: &StepInputs<'_>, member: u64) -> Step {
    match facts.removal_safety {
        RemovalSafety::Clear => Step::Remove(member),
        RemovalSafety::Undecided => Step::Wait,
        RemovalSafety::Unsafe => Step::Abort,
    }
}

fn holds(membership: &StoredMembership, member: u64) -> bool {
    membership.get_node(&member).is_some()
}

fn votes(membership: &StoredMembership, member: u64) -> bool {
    membership.voter_ids().any(|id| id == member)
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::model::operation::tests::operation;
    use crate::model::types::Membership;

    const EARLY: u64 = 1_500;
    const LATE: u64 = 2_000;

    fn membership(voters: &[&[u64]], nodes: &[u64]) -> StoredMembership {
        let voters = voters.iter().map(|set| BTreeSet::from_iter(set.iter().copied())).collect();
        let nodes: BTreeMap<u64, Peer> = nodes.iter().map(|id| (*id, Peer::default())).collect();
        StoredMembership::new(None, Membership::new(voters, nodes).expect("voters have nodes"))
    }

    fn step(kind: OperationKind, membership: &StoredMembership, now_s: u64) -> Step {
        step_with(kind, membership, now_s, false, None)
    }

    fn step_with(
        kind: OperationKind,
        membership: &StoredMembership,
        now_s: u64,
        has_caught_up: bool,
        join_failure: Option<JoinFailure>,
    ) -> Step {
        next_step(&StepInputs {
            operation: &operation(kind),
            membership,
            has_tombstone: false,
            removal_safety: RemovalSafety::Clear,
            has_caught_up,
            is_responsive: join_failure != Some(JoinFailure::Silent),
            join_failure,
            now_s,
        })
    }

    #[test]
    fn a_replacement_goes_from_old_to_new_with_one_vacancy_and_one_learner_at_most() {
        use OperationKind::Replace;
        let before = membership(&[&[1, 2, 3]], &[1, 2, 3]);
        assert_eq!(step(Replace, &before, EARLY), Step::Remove(3));
        let vacant = membership(&[&[1, 2]], &[1, 2]);
        let Step::Add(9, peer) = step(Replace, &vacant, EARLY) else {
            panic!("expected the step that adds the joining member")
        };
        assert_eq!((peer.becomes_voter, peer.incarnation), (true, Some([4; 16])));
        // Added by a leader that always adds members as learners.
        let learning = membership(&[&[1, 2]], &[1, 2, 9]);
        assert_eq!(step(Replace, &learning, EARLY), Step::Promote(9));
        let joint = membership(&[&[1, 2], &[1, 2, 9]], &[1, 2, 9]);
        assert_eq!(step(Replace, &joint, EARLY), Step::Settle);
        let voting = membership(&[&[1, 2, 9]], &[1, 2, 9]);
        assert_eq!(step(Replace, &voting, EARLY), Step::CatchUp);
        assert_eq!(step_with(Replace, &voting, EARLY, true, None), Step::Close);
    }

    #[test]
    fn joining_member_catches_up_first_if_its_vote_increases_the_quorum() {
        use OperationKind::Join;
        let learning = membership(&[&[1, 2, 3]], &[1, 2, 3, 9]);
        assert_eq!(step(Join, &learning, EARLY), Step::CatchUp);
        assert_eq!(step_with(Join, &learning, EARLY, true, None), Step::Promote(9));
    }

    /// A silent joining voter blocks other joins and leaves. A live but slow one may be needed for the quorum.
    #[test]
    fn joining_voter_is_removed_when_unreachable_but_not_when_late() {
        use OperationKind::Join;
        let voting = membership(&[&[1, 2, 9]], &[1, 2, 9]);
        let silent = step_with(Join, &voting, EARLY, false, Some(JoinFailure::Silent));
        assert_eq!(silent, Step::RollBack(9));
        assert_eq!(step(Join, &voting, LATE), Step::Close);
    }

    /// The deadline may pass while the cluster is down, or the new leader's clock may be ahead.
    #[test]
    fn late_join_stays_open_until_the_leader_has_heard_from_the_voter() {
        let step = next_step(&StepInputs {
            operation: &operation(OperationKind::Join),
            membership: &membership(&[&[1, 2, 9]], &[1, 2, 9]),
            has_tombstone: false,
            removal_safety: RemovalSafety::Clear,
            has_caught_up: false,
            is_responsive: false,
            join_failure: None,
            now_s: LATE,
        });
        assert_eq!(step, Step::CatchUp);
    }

    #[test]
    fn late_or_unreachable_joining_member_is_removed_unless_caught_up() {
        use OperationKind::Join;
        let learning = membership(&[&[1]], &[1, 9]);
        assert_eq!(step(Join, &learning, LATE), Step::RollBack(9));
        let silent = step_with(Join, &learning, EARLY, false, Some(JoinFailure::Silent));
        assert_eq!(silent, Step::RollBack(9));
        assert_eq!(step_with(Join, &learning, LATE, true, None), Step::Promote(9));
        // Removed, or recorded and never added: no step starts after the deadline.
        assert_eq!(step(Join, &membership(&[&[1]], &[1]), LATE), Step::Close);
    }

    #[test]
    fn stalled_learner_is_removed_and_stalled_voter_blocks_nothing() {
        let stalled = |members| {
            step_with(OperationKind::Join, &members, EARLY, false, Some(JoinFailure::Stalled))
        };
        assert_eq!(stalled(membership(&[&[1]], &[1, 9])), Step::RollBack(9));
        assert_eq!(stalled(membership(&[&[1, 2, 9]], &[1, 2, 9])), Step::Close);
    }

    #[test]
    fn joining_member_removed_meanwhile_is_not_added_again() {
        let facts = |operation| {
            next_step(&StepInputs {
                operation,
                membership: &membership(&[&[1]], &[1]),
                has_tombstone: true,
                removal_safety: RemovalSafety::Clear,
                has_caught_up: false,
                is_responsive: true,
                join_failure: None,
                now_s: EARLY,
            })
        };
        assert_eq!(facts(&operation(OperationKind::Join)), Step::Close);
    }

    #[test]
    fn removals_promotions_and_moves_are_done_once() {
        let with = membership(&[&[1]], &[1, 9]);
        let without = membership(&[&[1]], &[1]);
        for kind in [OperationKind::Remove, OperationKind::Leave] {
            assert_eq!(step(kind, &with, EARLY), Step::Remove(9));
            assert_eq!(step(kind, &without, EARLY), Step::Close);
        }
        assert_eq!(step(OperationKind::Promote, &with, EARLY), Step::Promote(9));
        assert_eq!(step(OperationKind::Promote, &without, EARLY), Step::Close);
        let Step::Move(9, peer) = step(OperationKind::Move, &with, EARLY) else { panic!("9") };
        assert_eq!(peer.peer_urls, operation(OperationKind::Move).peer_urls);
        let moved = BTreeMap::from([(1, Peer::default()), (9, peer)]);
        let voters = vec![BTreeSet::from([1])];
        let moved = Membership::new(voters, moved).expect("voters have nodes");
        let moved = StoredMembership::new(None, moved);
        assert_eq!(step(OperationKind::Move, &moved, EARLY), Step::Close);
    }

    #[test]
    fn unsafe_removal_is_aborted_and_undecided_removal_waits() {
        let all = membership(&[&[1, 3, 9]], &[1, 3, 9]);
        for kind in [OperationKind::Remove, OperationKind::Leave, OperationKind::Replace] {
            let operation = &operation(kind);
            let membership = match kind {
                OperationKind::Replace => &membership(&[&[1, 2, 3]], &[1, 2, 3]),
                _ => &all,
            };
            let step = |removal_safety| {
                next_step(&StepInputs {
                    operation,
                    membership,
                    has_tombstone: false,
                    removal_safety,
                    has_caught_up: false,
                    is_responsive: true,
                    join_failure: None,
                    now_s: EARLY,
                })
            };
            assert_eq!(step(RemovalSafety::Unsafe), Step::Abort, "{kind:?}");
            assert_eq!(step(RemovalSafety::Undecided), Step::Wait, "{kind:?}");
            assert!(matches!(step(RemovalSafety::Clear), Step::Remove(_)), "{kind:?}");
        }
    }
}
