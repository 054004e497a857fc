//! A test for each rule, and the invariants over all small clusters.

use super::super::admission::tests::{HOUR, cluster, names};
use super::*;
use crate::model::operation::OperationKind;
use crate::model::operation::tests::operation;

fn first(now: &ClusterView) -> Option<(u64, RemovalCause)> {
    due(now, HOUR).first().map(|removal| (removal.member, removal.cause))
}

fn existing(states: &str, size: usize, ids: &[u64]) -> ClusterView {
    let mut now = cluster(states, Some(size));
    now.platform.existing_names = names(ids);
    now
}

/// Whether the first removal is confirmed when member 3 reports `third` and the others agree.
fn confirmed(
    now: &ClusterView,
    reach: Reachability,
    third: fn(VoterReport) -> Option<VoterReport>,
) -> bool {
    let desired_size = now.platform.desired_size.map(|size| size as u64);
    let agrees = VoterReport { rejoins: true, desired_size, ..VoterReport::default() };
    let mut reports = BTreeMap::from([(1, agrees), (2, agrees)]);
    reports.extend(third(agrees).map(|report| (3, report)));
    is_confirmed(due(now, HOUR)[0], now, reach, &reports)
}

#[test]
fn no_member_is_removed_just_for_being_dead() {
    assert_eq!(first(&cluster("aad", None)), None);
    assert_eq!(first(&existing("aad", 3, &[1, 2, 3])), None);
}

#[test]
fn no_removal_is_due_while_paused_busy_unstable_or_scaled_to_zero() {
    let now = || existing("aacda", 3, &[1, 2, 3, 5]);
    let causes: Vec<_> = due(&now(), HOUR).iter().map(|removal| removal.cause).collect();
    assert_eq!(causes, [RemovalCause::Corrupt, RemovalCause::Gone, RemovalCause::Surplus]);
    assert_eq!(due(&now(), Duration::from_secs(29)), []);
    for held in [
        ClusterView { is_paused: true, ..now() },
        ClusterView { is_changing: true, ..now() },
        ClusterView { leads_for_certain: false, ..now() },
        ClusterView { operation: Some(operation(OperationKind::Move)), ..now() },
        existing("aacda", 0, &[1]),
    ] {
        assert_eq!(first(&held), None);
    }
}

#[test]
fn corrupt_member_is_rebuilt_from_a_healthy_quorum_if_it_will_rejoin() {
    let now = cluster("aac", None);
    assert_eq!(first(&now), Some((3, RemovalCause::Corrupt)));
    assert!(confirmed(&now, Reachability::Reached, Some));
    assert!(!confirmed(&now, Reachability::Reached, |it| Some(VoterReport {
        rejoins: false,
        ..it
    })));
    assert!(!confirmed(&now, Reachability::Unreached, |_| None));
    for states in ["acc", "asc", "ac", "c", "aaac"] {
        assert_eq!(first(&cluster(states, None)), None, "{states}");
    }
}

#[test]
fn member_is_gone_when_platform_leader_and_quorum_all_miss_it() {
    let now = existing("aam", 3, &[1, 2]);
    assert_eq!(first(&now), Some((3, RemovalCause::Gone)));
    assert!(confirmed(&now, Reachability::Unreached, |_| None));
    assert!(!confirmed(&now, Reachability::Reached, |_| None));
    assert!(!confirmed(&now, Reachability::Unconfirmed, |_| None));
    assert_eq!(first(&existing("aaa", 3, &[1, 2])), None, "its pod was relabelled");
    assert_eq!(first(&existing("aas", 3, &[1, 2])), None, "too early");
    assert_eq!(first(&existing("aad", 3, &[2])), None, "a list without the leader is wrong");
}

#[test]
fn a_desired_member_has_longer_to_come_back_with_its_disk() {
    for (states, expected) in [("aam", None), ("aad", Some((3, RemovalCause::Gone)))] {
        let mut now = existing(states, 3, &[1, 2]);
        now.platform.desired_names = names(&[1, 2, 3]);
        assert_eq!(first(&now), expected);
    }
}

#[test]
fn scale_in_removes_dead_members_then_the_highest_ordinal_and_waits_for_silent_ones() {
    assert_eq!(first(&cluster("adaaa", Some(3))), Some((2, RemovalCause::Surplus)));
    assert_eq!(first(&cluster("asaaa", Some(3))), None);
    let mut now = cluster("aaaaa", Some(3));
    assert_eq!(due(&now, HOUR)[0].reason, RemovalReason::ScaleIn);
    assert_eq!(first(&now), Some((5, RemovalCause::Surplus)));
    now.members[1].name = "m10".to_owned();
    assert_eq!(first(&now), Some((2, RemovalCause::Surplus)));
}

#[test]
fn scale_in_by_name_keeps_desired_members_and_removes_the_leader_last() {
    let mut now = cluster("aaaad", Some(3));
    now.platform.desired_names = names(&[1, 2, 5]);
    now.leader = 4;
    assert_eq!(first(&now), Some((3, RemovalCause::Surplus)));
    now.members.remove(2);
    assert_eq!(first(&now), Some((4, RemovalCause::Surplus)));
}

#[test]
fn silent_undesired_voters_are_removed_before_an_undesired_voter_leaves() {
    let mut now = cluster("asass", Some(2));
    assert_eq!(due_before_leave(&now, 3), [0; 0], "the desired names are unknown");
    now.platform.desired_names = names(&[1, 2]);
    assert_eq!(due_before_leave(&now, 3), [4, 5]);
    assert_eq!(due_before_leave(&now, 1), [0; 0], "an operator's leave is not a scale-in");
    now.members[3].name.clear();
    assert_eq!(due_before_leave(&now, 3), [5], "a member without a name may be desired");
    assert_eq!(due_before_leave(&ClusterView { is_paused: true, ..now }, 3), [0; 0]);
}

#[test]
fn scale_in_needs_the_same_size_on_every_living_voter_and_none_paused() {
    let now = cluster("aaa", Some(1));
    assert!(confirmed(&now, Reachability::Reached, Some));
    assert!(!confirmed(&now, Reachability::Reached, |it| Some(VoterReport {
        desired_size: Some(3),
        ..it
    })));
    assert!(!confirmed(&now, Reachability::Reached, |it| Some(VoterReport {
        is_paused: true,
        ..it
    })));
    assert!(!confirmed(&now, Reachability::Reached, |_| None), "a member without a report");
}

/// Five members in every state, every size, and every list of the platform.
#[test]
fn no_sequence_of_removals_loses_quorum_or_leaves_two_vacancies() {
    let mut removed = 0;
    for (states, size, listed) in
        (0..256 * 5 * 16).map(|n: usize| (n % 256, n / 256 % 5 + 1, n / 1280))
    {
        let others = (0..4).map(|place| ['a', 's', 'd', 'c'][(states >> (2 * place)) & 3]);
        let states: String = ['a'].into_iter().chain(others).collect();
        let ids: Vec<u64> = (2..=5).filter(|id| (listed >> (id - 2)) & 1 == 1).chain([1]).collect();
        let mut now = existing(&states, size, &ids);
        let has_quorum = |now: &ClusterView| {
            voters(now).filter(|it| it.liveness == Liveness::Alive).count() > now.members.len() / 2
        };
        while let Some((member, _)) = first(&now)
            && has_quorum(&now)
        {
            now.members.retain(|other| other.id != member);
            assert!(has_quorum(&now) && now.members.len() + 1 >= size, "{states} {size} {ids:?}");
            removed += 1;
        }
    }
    assert!(removed > 10_000, "{removed}");
}
