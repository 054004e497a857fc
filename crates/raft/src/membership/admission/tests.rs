//! A test for each rule.

use std::collections::BTreeSet;

use super::*;
use crate::model::join_request::tests::join_request;
use crate::model::operation::OperationKind;
use crate::model::operation::tests::operation;

pub(crate) const HOUR: Duration = Duration::from_secs(3600);

/// Voters numbered from 1, which is the leader: `a`live, `c`orrupt, `s`ilent just now, for a `m`inute, or `d`ead.
pub(crate) fn cluster(states: &str, desired_size: Option<usize>) -> ClusterView {
    let voter = |(id, state)| match state {
        's' => member(id, Liveness::Silent),
        'm' => MemberView { silence: HOUR / 60, ..member(id, Liveness::Silent) },
        'd' => MemberView { silence: HOUR, ..member(id, Liveness::Silent) },
        _ => MemberView { is_corrupt: state == 'c', ..member(id, Liveness::Alive) },
    };
    ClusterView {
        members: (1..).zip(states.chars()).map(voter).collect(),
        leader: 1,
        operation: None,
        leads_for_certain: true,
        is_changing: false,
        platform: Platform { desired_size, ..Platform::default() },
        voters_max: None,
        vacated_zones: Vec::new(),
        timers: Timers::default(),
        is_paused: false,
    }
}

pub(crate) fn names(ids: &[u64]) -> Option<BTreeSet<String>> {
    Some(ids.iter().map(|id| format!("m{id}")).collect())
}

fn member(id: u64, liveness: Liveness) -> MemberView {
    MemberView {
        id,
        name: format!("m{id}"),
        peer_urls: vec![format!("http://10.0.0.{id}:2380")],
        incarnation: Some([id as u8; 16]),
        liveness,
        silence: Duration::ZERO,
        is_corrupt: false,
        votes: true,
        is_to_vote: true,
        is_replica: false,
        is_fit_to_vote: liveness == Liveness::Alive,
        placement: Placement::default(),
    }
}

fn decided(members: &[MemberView]) -> AdmissionDecision {
    decided_with(members, None)
}

fn decided_with(members: &[MemberView], operation: Option<&OpenOperation>) -> AdmissionDecision {
    let (members, operation) = (members.to_vec(), operation.cloned());
    decided_in(&ClusterView { members, operation, ..cluster("", None) })
}

/// Decides with probe results that match the leader's own view.
fn decided_in(now: &ClusterView) -> AdmissionDecision {
    let found = |liveness| {
        if liveness == Liveness::Alive { Reachability::Reached } else { Reachability::Unreached }
    };
    let probed = now.members.iter().map(|member| (member.id, found(member.liveness))).collect();
    decide(&join_request(), now, &probed).expect("all are probed")
}

fn third_found(now: &ClusterView, found: Reachability) -> AdmissionDecision {
    decide(&join_request(), now, &ProbeResults::from([(3, found)]))
        .expect("only the third is in doubt")
}

/// A member with the requester's name.
fn namesake(liveness: Liveness) -> MemberView {
    MemberView { name: "new".to_owned(), ..member(3, liveness) }
}

#[test]
fn new_member_is_admitted_up_to_seven_voters() {
    let six: Vec<_> = (10..16).map(|id| member(id, Liveness::Alive)).collect();
    assert_eq!(decided(&six), AdmissionDecision::Join);
    let seven: Vec<_> = (10..17).map(|id| member(id, Liveness::Alive)).collect();
    assert!(matches!(decided(&seven), AdmissionDecision::Refuse(_)));
    // The member that the request itself replaces does not count towards the limit.
    let mut with_namesake = seven;
    with_namesake[0] = namesake(Liveness::Silent);
    assert_eq!(decided(&with_namesake), AdmissionDecision::Replace(3));
}

#[test]
fn repeated_join_request_is_granted_again_during_other_operations() {
    let own =
        MemberView { incarnation: Some([7; 16]), votes: false, ..member(3, Liveness::Unknown) };
    let other = operation(OperationKind::Move);
    let members = [
        member(1, Liveness::Alive),
        MemberView { peer_urls: join_request().peer_urls, ..own.clone() },
    ];
    assert_eq!(decided_with(&members, Some(&other)), AdmissionDecision::Granted(3));
    assert_eq!(decided(&[own]), AdmissionDecision::IncarnationTaken, "a copy");
}

#[test]
fn only_an_unreachable_member_is_replaced() {
    assert!(matches!(decided(&[namesake(Liveness::Alive)]), AdmissionDecision::Refuse(_)));
    assert_eq!(decided(&[namesake(Liveness::Silent)]), AdmissionDecision::Replace(3));
    assert!(matches!(decided(&[namesake(Liveness::Unknown)]), AdmissionDecision::Wait(_)));
    let same_address =
        MemberView { peer_urls: join_request().peer_urls, ..member(4, Liveness::Silent) };
    assert_eq!(decided(std::slice::from_ref(&same_address)), AdmissionDecision::Replace(4));
    assert_eq!(
        decided(&[same_address.clone(), namesake(Liveness::Silent)]),
        AdmissionDecision::Replace(3)
    );
    let alive = MemberView { liveness: Liveness::Alive, ..same_address };
    assert!(matches!(decided(&[alive, namesake(Liveness::Silent)]), AdmissionDecision::Refuse(_)));
}

#[test]
fn a_member_that_never_started_is_adopted() {
    let added = MemberView {
        name: String::new(),
        incarnation: None,
        peer_urls: join_request().peer_urls,
        votes: false,
        ..member(4, Liveness::Silent)
    };
    assert_eq!(decided(std::slice::from_ref(&added)), AdmissionDecision::Adopt(4));
    // An initial member that this leader has never seen may still have acknowledged writes.
    let initial_member = MemberView { votes: true, ..added.clone() };
    assert_eq!(decided(std::slice::from_ref(&initial_member)), AdmissionDecision::Replace(4));
    // Its incarnation is known, so it has started, and the requester is a different disk.
    let met = MemberView { incarnation: Some([9; 16]), ..added };
    assert_eq!(decided(&[met]), AdmissionDecision::Replace(4));
}

#[test]
fn one_member_joins_at_a_time() {
    let learner = MemberView { votes: false, ..member(2, Liveness::Alive) };
    let waits = decided(&[member(1, Liveness::Alive), learner.clone()]);
    assert!(matches!(waits, AdmissionDecision::Wait(_)));
    let never_came = MemberView { liveness: Liveness::Silent, ..learner };
    assert_eq!(decided(&[member(1, Liveness::Alive), never_came]), AdmissionDecision::Join);
    let other = operation(OperationKind::Join);
    assert!(matches!(
        decided_with(&[member(1, Liveness::Alive)], Some(&other)),
        AdmissionDecision::Wait(_)
    ));
    let own =
        OpenOperation { incarnation: Some([7; 16]), peer_urls: join_request().peer_urls, ..other };
    assert_eq!(decided_with(&[member(1, Liveness::Alive)], Some(&own)), AdmissionDecision::Resume);
    let elsewhere = OpenOperation { peer_urls: vec!["http://other:1".to_owned()], ..own };
    assert_eq!(
        decided_with(&[member(1, Liveness::Alive)], Some(&elsewhere)),
        AdmissionDecision::IncarnationTaken
    );
}

#[test]
fn join_waits_while_the_leader_is_new_busy_or_paused() {
    for now in [
        ClusterView { leads_for_certain: false, ..cluster("a", None) },
        ClusterView { is_changing: true, ..cluster("a", None) },
        ClusterView { is_paused: true, ..cluster("a", None) },
    ] {
        assert!(matches!(decided_in(&now), AdmissionDecision::Wait(_)));
    }
}

#[test]
fn new_member_fills_a_vacancy_or_replaces_a_dead_member_or_stands_by() {
    assert_eq!(decided_in(&cluster("aaad", Some(5))), AdmissionDecision::Join, "no second vacancy");
    assert_eq!(decided_in(&cluster("aad", Some(3))), AdmissionDecision::Replace(3));
    for states in ["aaa", "aas", "aam"] {
        assert!(
            matches!(decided_in(&cluster(states, Some(3))), AdmissionDecision::Standby(_)),
            "{states}"
        );
    }
}

#[test]
fn member_is_dead_only_after_a_quorum_fails_to_reach_it() {
    let now = cluster("aad", Some(3));
    assert_eq!(decide(&join_request(), &now, &ProbeResults::new()), Err(ProbeNeeded(3)));
    for found in [Reachability::Reached, Reachability::Unconfirmed] {
        assert!(matches!(third_found(&now, found), AdmissionDecision::Standby(_)));
    }
}

#[test]
fn platform_can_keep_a_member_or_shorten_the_wait() {
    let mut now = cluster("aad", Some(3));
    now.platform.ready_names = names(&[3]);
    assert!(matches!(decided_in(&now), AdmissionDecision::Standby(_)));
    let mut now = cluster("aam", Some(3));
    now.platform.existing_names = names(&[1, 2]);
    assert_eq!(decided_in(&now), AdmissionDecision::Replace(3));
}

#[test]
fn undesired_name_is_not_admitted() {
    let mut now = cluster("aa", Some(3));
    now.platform.desired_names = names(&[1, 2, 3]);
    assert!(matches!(decided_in(&now), AdmissionDecision::Standby(_)));
}

#[test]
fn member_with_the_same_name_is_alive_if_any_voter_reaches_it() {
    let with = |liveness| ClusterView { members: vec![namesake(liveness)], ..cluster("", None) };
    assert!(matches!(
        third_found(&with(Liveness::Silent), Reachability::Reached),
        AdmissionDecision::Refuse(_)
    ));
    assert!(matches!(
        third_found(&with(Liveness::Alive), Reachability::Unreached),
        AdmissionDecision::Wait(_)
    ));
    assert_eq!(
        third_found(&with(Liveness::Silent), Reachability::Unconfirmed),
        AdmissionDecision::Replace(3)
    );
}

#[test]
fn join_request_replaces_a_predecessor_that_died_while_joining() {
    let joining = |states, name: &str| {
        let open =
            OpenOperation { member: 3, name: name.to_owned(), ..operation(OperationKind::Join) };
        ClusterView { operation: Some(open), ..cluster(states, Some(3)) }
    };
    assert_eq!(decided_in(&joining("aas", "new")), AdmissionDecision::Evict(3));
    assert!(matches!(
        third_found(&joining("aas", "new"), Reachability::Reached),
        AdmissionDecision::Wait(_)
    ));
    assert!(matches!(decided_in(&joining("aaa", "new")), AdmissionDecision::Wait(_)));
    assert!(matches!(decided_in(&joining("aas", "other")), AdmissionDecision::Wait(_)));
}

#[test]
fn discovery_token_size_limits_admission_but_removes_no_member() {
    for (states, has_room) in [("aa", true), ("aaa", false), ("aaaa", true), ("aaaaa", false)] {
        let mut now = cluster(states, None);
        now.platform.bootstrap_size = Some(3);
        assert_eq!(decided_in(&now) == AdmissionDecision::Join, has_room, "{states}");
        assert_eq!(crate::membership::removals::due(&now, HOUR), []);
    }
}

#[test]
fn only_an_added_or_admitted_requester_is_expected() {
    let request = join_request();
    let expects = |member: MemberView, request: &JoinRequest| {
        let mut now = cluster("as", None);
        now.members.push(member);
        is_expected(request, &now)
    };
    let (peer_urls, silent) = (request.peer_urls.clone(), member(3, Liveness::Silent));
    let at_its_url = MemberView { peer_urls, ..silent };
    let added = MemberView { name: String::new(), incarnation: None, ..at_its_url.clone() };
    assert!(expects(added.clone(), &request));
    let admitted = MemberView { incarnation: Some(request.incarnation.0), ..at_its_url.clone() };
    assert!(expects(admitted, &request));

    assert!(!expects(at_its_url, &request) && !expects(namesake(Liveness::Silent), &request));
    let named = JoinRequest { name: "m2".to_owned(), ..join_request() };
    assert!(!expects(added.clone(), &named), "it would replace the silent member");
    let mut elsewhere = join_request();
    elsewhere.peer_urls.push("http://10.9.9.9:2380".to_owned());
    assert!(!expects(added, &elsewhere));
}

fn replica(id: u64) -> MemberView {
    MemberView { votes: false, is_to_vote: false, is_replica: true, ..member(id, Liveness::Silent) }
}

#[test]
fn replica_joins_a_full_cluster_up_to_the_limit() {
    let request = JoinRequest { kind: JoinRequestKind::Replica, ..join_request() };
    let mut now = cluster("aaa", Some(3));
    let joins = AdmissionDecision::JoinAsReplica { replaces: None };
    assert_eq!(decide(&request, &now, &ProbeResults::new()), Ok(joins));
    now.members.extend((20..).take(REPLICAS_MAX).map(replica));
    let decision = decide(&request, &now, &ProbeResults::new());
    assert!(matches!(decision, Ok(AdmissionDecision::Standby(_))), "{decision:?}");
}

#[test]
fn member_that_lost_its_disk_keeps_its_role_under_a_limit_on_the_voters() {
    let limited = |states, more: Option<MemberView>| {
        let mut now = ClusterView { voters_max: Some(3), ..cluster(states, None) };
        now.members.extend(more);
        decided_in(&now)
    };
    assert_eq!(limited("aa", None), AdmissionDecision::Join);
    assert_eq!(limited("aaa", None), AdmissionDecision::JoinAsReplica { replaces: None });
    assert_eq!(limited("aa", Some(namesake(Liveness::Silent))), AdmissionDecision::Replace(3));
    let old = MemberView { name: "new".to_owned(), ..replica(4) };
    assert_eq!(limited("aaa", Some(old)), AdmissionDecision::JoinAsReplica { replaces: Some(4) });
}

#[test]
fn voter_that_wants_to_be_a_replica_leaves_a_vacancy() {
    let mut now = cluster("aaa", Some(3));
    now.members[2].placement.role = WantedRole::Replica;
    assert_eq!(decided_in(&now), AdmissionDecision::Join);
}
