//! A test for each rule.

use std::collections::BTreeSet;

use super::super::claim::tests::claim;
use super::super::operation::OperationKind;
use super::super::operation::tests::operation;
use super::*;

pub(crate) const HOUR: Duration = Duration::from_secs(3600);

/// Voters numbered from 1, which is the leader: `a`live, `c`orrupt, `s`ilent just now, for a `m`inute, or `d`ead.
pub(crate) fn cluster(states: &str, desired_size: Option<usize>) -> Circumstances {
    let voter = |(id, state)| match state {
        's' => member(id, Life::Silent),
        'm' => Candidate { silence: HOUR / 60, ..member(id, Life::Silent) },
        'd' => Candidate { silence: HOUR, ..member(id, Life::Silent) },
        _ => Candidate { is_corrupt: state == 'c', ..member(id, Life::Alive) },
    };
    Circumstances {
        members: (1..).zip(states.chars()).map(voter).collect(),
        leader: 1,
        operation: None,
        leads_for_certain: true,
        is_changing: false,
        platform: Platform { desired_size, ..Platform::default() },
        timers: Timers::default(),
        is_paused: false,
    }
}

pub(crate) fn names(ids: &[u64]) -> Option<BTreeSet<String>> {
    Some(ids.iter().map(|id| format!("m{id}")).collect())
}

fn member(id: u64, life: Life) -> Candidate {
    Candidate {
        id,
        name: format!("m{id}"),
        peer_urls: vec![format!("http://10.0.0.{id}:2380")],
        incarnation: Some([id as u8; 16]),
        life,
        silence: Duration::ZERO,
        is_corrupt: false,
        votes: true,
        is_to_vote: true,
    }
}

fn decided(members: &[Candidate]) -> Decision {
    decided_with(members, None)
}

fn decided_with(members: &[Candidate], operation: Option<&OpenOperation>) -> Decision {
    let (members, operation) = (members.to_vec(), operation.cloned());
    decided_in(&Circumstances { members, operation, ..cluster("", None) })
}

/// Decides with probe results that match the leader's own view.
fn decided_in(now: &Circumstances) -> Decision {
    let found = |life| if life == Life::Alive { Reach::Reached } else { Reach::Unreached };
    let probed = now.members.iter().map(|member| (member.id, found(member.life))).collect();
    decide(&claim(), now, &probed).expect("all are probed")
}

fn third_found(now: &Circumstances, found: Reach) -> Decision {
    decide(&claim(), now, &Probed::from([(3, found)])).expect("only the third is in doubt")
}

/// A member with the requester's name.
fn namesake(life: Life) -> Candidate {
    Candidate { name: "new".to_owned(), ..member(3, life) }
}

#[test]
fn new_member_is_admitted_up_to_seven_voters() {
    let six: Vec<_> = (10..16).map(|id| member(id, Life::Alive)).collect();
    assert_eq!(decided(&six), Decision::Join);
    let seven: Vec<_> = (10..17).map(|id| member(id, Life::Alive)).collect();
    assert!(matches!(decided(&seven), Decision::Refuse(_)));
    // The member that the request itself replaces does not count towards the limit.
    let mut with_namesake = seven;
    with_namesake[0] = namesake(Life::Silent);
    assert_eq!(decided(&with_namesake), Decision::Replace(3));
}

#[test]
fn repeated_join_request_is_granted_again_during_other_operations() {
    let own = Candidate { incarnation: Some([7; 16]), votes: false, ..member(3, Life::Unknown) };
    let other = operation(OperationKind::Move);
    let members =
        [member(1, Life::Alive), Candidate { peer_urls: claim().peer_urls, ..own.clone() }];
    assert_eq!(decided_with(&members, Some(&other)), Decision::Granted(3));
    assert_eq!(decided(&[own]), Decision::Refuse(INCARNATION_TAKEN.to_owned()), "a copy");
}

#[test]
fn only_an_unreachable_member_is_replaced() {
    assert!(matches!(decided(&[namesake(Life::Alive)]), Decision::Refuse(_)));
    assert_eq!(decided(&[namesake(Life::Silent)]), Decision::Replace(3));
    assert!(matches!(decided(&[namesake(Life::Unknown)]), Decision::Wait(_)));
    let same_address = Candidate { peer_urls: claim().peer_urls, ..member(4, Life::Silent) };
    assert_eq!(decided(std::slice::from_ref(&same_address)), Decision::Replace(4));
    assert_eq!(decided(&[same_address.clone(), namesake(Life::Silent)]), Decision::Replace(3));
    let alive = Candidate { life: Life::Alive, ..same_address };
    assert!(matches!(decided(&[alive, namesake(Life::Silent)]), Decision::Refuse(_)));
}

#[test]
fn a_member_that_never_started_is_adopted() {
    let added = Candidate {
        name: String::new(),
        incarnation: None,
        peer_urls: claim().peer_urls,
        votes: false,
        ..member(4, Life::Silent)
    };
    assert_eq!(decided(std::slice::from_ref(&added)), Decision::Adopt(4));
    // An initial member that this leader has never seen may still have acknowledged writes.
    let founder = Candidate { votes: true, ..added.clone() };
    assert_eq!(decided(std::slice::from_ref(&founder)), Decision::Replace(4));
    // Its incarnation is known, so it has started, and the requester is a different disk.
    let met = Candidate { incarnation: Some([9; 16]), ..added };
    assert_eq!(decided(&[met]), Decision::Replace(4));
}

#[test]
fn one_member_joins_at_a_time() {
    let learner = Candidate { votes: false, ..member(2, Life::Alive) };
    let waits = decided(&[member(1, Life::Alive), learner.clone()]);
    assert!(matches!(waits, Decision::Wait(_)));
    let never_came = Candidate { life: Life::Silent, ..learner };
    assert_eq!(decided(&[member(1, Life::Alive), never_came]), Decision::Join);
    let other = operation(OperationKind::Join);
    assert!(matches!(decided_with(&[member(1, Life::Alive)], Some(&other)), Decision::Wait(_)));
    let own = OpenOperation { incarnation: Some([7; 16]), peer_urls: claim().peer_urls, ..other };
    assert_eq!(decided_with(&[member(1, Life::Alive)], Some(&own)), Decision::GoOn);
    let elsewhere = OpenOperation { peer_urls: vec!["http://other:1".to_owned()], ..own };
    assert!(matches!(
        decided_with(&[member(1, Life::Alive)], Some(&elsewhere)),
        Decision::Refuse(_)
    ));
}

#[test]
fn join_waits_while_the_leader_is_new_busy_or_paused() {
    for now in [
        Circumstances { leads_for_certain: false, ..cluster("a", None) },
        Circumstances { is_changing: true, ..cluster("a", None) },
        Circumstances { is_paused: true, ..cluster("a", None) },
    ] {
        assert!(matches!(decided_in(&now), Decision::Wait(_)));
    }
}

#[test]
fn new_member_fills_a_vacancy_or_replaces_a_dead_member_or_stands_by() {
    assert_eq!(decided_in(&cluster("aaad", Some(5))), Decision::Join, "no second vacancy");
    assert_eq!(decided_in(&cluster("aad", Some(3))), Decision::Replace(3));
    for states in ["aaa", "aas", "aam"] {
        assert!(matches!(decided_in(&cluster(states, Some(3))), Decision::Standby(_)), "{states}");
    }
}

#[test]
fn member_is_dead_only_after_a_quorum_fails_to_reach_it() {
    let now = cluster("aad", Some(3));
    assert_eq!(decide(&claim(), &now, &Probed::new()), Err(Unprobed(3)));
    for found in [Reach::Reached, Reach::Unconfirmed] {
        assert!(matches!(third_found(&now, found), Decision::Standby(_)));
    }
}

#[test]
fn platform_can_keep_a_member_or_shorten_the_wait() {
    let mut now = cluster("aad", Some(3));
    now.platform.ready_names = names(&[3]);
    assert!(matches!(decided_in(&now), Decision::Standby(_)));
    let mut now = cluster("aam", Some(3));
    now.platform.existing_names = names(&[1, 2]);
    assert_eq!(decided_in(&now), Decision::Replace(3));
}

#[test]
fn undesired_name_is_not_admitted() {
    let mut now = cluster("aa", Some(3));
    now.platform.desired_names = names(&[1, 2, 3]);
    assert!(matches!(decided_in(&now), Decision::Standby(_)));
}

#[test]
fn member_with_the_same_name_is_alive_if_any_voter_reaches_it() {
    let with = |life| Circumstances { members: vec![namesake(life)], ..cluster("", None) };
    assert!(matches!(third_found(&with(Life::Silent), Reach::Reached), Decision::Refuse(_)));
    assert!(matches!(third_found(&with(Life::Alive), Reach::Unreached), Decision::Wait(_)));
    assert_eq!(third_found(&with(Life::Silent), Reach::Unconfirmed), Decision::Replace(3));
}

#[test]
fn join_request_replaces_a_predecessor_that_died_while_joining() {
    let joining = |states, name: &str| {
        let open =
            OpenOperation { member: 3, name: name.to_owned(), ..operation(OperationKind::Join) };
        Circumstances { operation: Some(open), ..cluster(states, Some(3)) }
    };
    assert_eq!(decided_in(&joining("aas", "new")), Decision::Evict(3));
    assert!(matches!(third_found(&joining("aas", "new"), Reach::Reached), Decision::Wait(_)));
    assert!(matches!(decided_in(&joining("aaa", "new")), Decision::Wait(_)));
    assert!(matches!(decided_in(&joining("aas", "other")), Decision::Wait(_)));
}

#[test]
fn discovery_token_size_limits_admission_but_removes_no_member() {
    for (states, has_room) in [("aa", true), ("aaa", false), ("aaaa", true), ("aaaaa", false)] {
        let mut now = cluster(states, None);
        now.platform.founding_size = Some(3);
        assert_eq!(decided_in(&now) == Decision::Join, has_room, "{states}");
        assert_eq!(crate::controller::removals::due(&now, HOUR), []);
    }
}
