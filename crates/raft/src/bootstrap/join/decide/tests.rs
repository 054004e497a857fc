//! Tests for members that have only seeds: no witness, backups or platform.

use super::*;
use crate::model::lineage::Lineage;
use crate::model::url::PeerAddress;
use crate::peer::{Discovered, DiscoveredMember};

pub(super) const INITIAL_MEMBER: (u64, MemberId) = (0xc, MemberId(1));

pub(super) fn answer(cluster: u64, members: &[(u64, bool)]) -> SeedResponse {
    let member = |&(id, is_pinned)| DiscoveredMember { id, peer_urls: Vec::new(), is_pinned };
    SeedResponse {
        address: PeerAddress::parse("http://127.0.0.1:1").expect("valid"),
        presence: None,
        found: Discovered {
            cluster,
            members: members.iter().map(member).collect(),
            removed: Vec::new(),
            responder: None,
            lineage: Lineage::default(),
            history: None,
        },
    }
}

fn decided(state: DirectoryState, may_bootstrap: bool, answers: &[SeedResponse]) -> JoinAction {
    let has_seeds = true;
    decide(&JoinInputs {
        state,
        marks: DirectoryMarks::default(),
        may_bootstrap,
        initial_member: INITIAL_MEMBER,
        own: None,
        boot: None,
        is_lone: false,
        has_seeds,
        past: None,
        history: None,
        successor: None,
        answers,
    })
}

#[test]
fn valid_directory_resumes_regardless_of_responses() {
    for answers in [vec![], vec![answer(9, &[(2, true)])]] {
        assert_eq!(decided(DirectoryState::Valid, true, &answers), JoinAction::Resume);
        assert_eq!(decided(DirectoryState::Valid, false, &answers), JoinAction::Resume);
    }
}

#[test]
fn without_responses_only_an_initial_member_bootstraps() {
    for answers in [vec![], vec![answer(INITIAL_MEMBER.0, &[])]] {
        assert_eq!(decided(DirectoryState::New, true, &answers), JoinAction::Bootstrap);
        assert!(matches!(decided(DirectoryState::New, false, &answers), JoinAction::Wait(_)));
    }
}

#[test]
fn running_cluster_is_joined_even_if_bootstrap_is_allowed() {
    let answers = [answer(9, &[(2, true)]), answer(9, &[(2, true)])];
    for may_bootstrap in [false, true] {
        let join_request = JoinAction::JoinRequest { cluster: 9 };
        assert_eq!(decided(DirectoryState::New, may_bootstrap, &answers), join_request);
    }
}

#[test]
fn late_initial_member_keeps_its_id_but_rejoins_after_disk_loss() {
    let late = [answer(INITIAL_MEMBER.0, &[(1, false), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &late), JoinAction::Bootstrap);
    let lost = [answer(INITIAL_MEMBER.0, &[(1, true), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &lost), JoinAction::JoinRequest { cluster: 0xc });
    assert_eq!(
        decided(DirectoryState::New, false, &late),
        JoinAction::JoinRequest { cluster: 0xc }
    );
}

#[test]
fn initial_member_that_any_peer_has_seen_or_removed_is_not_awaited() {
    let behind = answer(INITIAL_MEMBER.0, &[(1, false), (2, true)]);
    for better in [&[(1, true), (2, true)][..], &[(2, true), (3, true)]] {
        let answers = [behind.clone(), answer(INITIAL_MEMBER.0, better)];
        let join_request = JoinAction::JoinRequest { cluster: INITIAL_MEMBER.0 };
        assert_eq!(decided(DirectoryState::New, true, &answers), join_request);
    }
}

#[test]
fn peer_without_a_member_list_still_indicates_a_cluster() {
    let new_cluster = |is_lone, cluster| {
        decide(&JoinInputs {
            state: DirectoryState::New,
            marks: DirectoryMarks::default(),
            may_bootstrap: true,
            initial_member: INITIAL_MEMBER,
            own: None,
            boot: None,
            is_lone,
            has_seeds: true,
            past: None,
            history: None,
            successor: None,
            answers: &[answer(cluster, &[])],
        })
    };
    assert_eq!(
        new_cluster(false, INITIAL_MEMBER.0),
        JoinAction::Bootstrap,
        "another initial member"
    );
    // Only this member could have admitted that peer, before it lost its disk.
    assert!(matches!(new_cluster(true, INITIAL_MEMBER.0), JoinAction::Wait(_)));
    assert!(matches!(new_cluster(false, 9), JoinAction::Wait(_)));
}

#[test]
fn previously_used_directory_never_bootstraps() {
    for cluster in [None, Some(INITIAL_MEMBER.0)] {
        let now = |answers| {
            decide(&JoinInputs {
                state: DirectoryState::New,
                marks: DirectoryMarks::default(),
                may_bootstrap: true,
                initial_member: INITIAL_MEMBER,
                own: None,
                boot: None,
                is_lone: true,
                has_seeds: false,
                past: Some(PriorMembership { cluster }),
                history: None,
                successor: None,
                answers,
            })
        };
        assert!(matches!(now(&[]), JoinAction::Wait(_)));
        let awaited = [answer(INITIAL_MEMBER.0, &[(1, false), (2, true)])];
        assert_eq!(now(&awaited), JoinAction::JoinRequest { cluster: INITIAL_MEMBER.0 });
    }
}

#[test]
fn seeds_of_different_clusters_decide_nothing() {
    let answers = [answer(8, &[(2, true)]), answer(9, &[(2, true)])];
    assert!(matches!(decided(DirectoryState::New, true, &answers), JoinAction::Wait(_)));
}

#[test]
fn archived_member_joins_only_its_own_cluster() {
    let again = |answers: &[SeedResponse]| {
        decide(&JoinInputs {
            state: DirectoryState::New,
            marks: DirectoryMarks::default(),
            may_bootstrap: true,
            initial_member: INITIAL_MEMBER,
            own: None,
            boot: None,
            is_lone: false,
            has_seeds: true,
            past: Some(PriorMembership { cluster: Some(9) }),
            history: None,
            successor: None,
            answers,
        })
    };
    assert_eq!(again(&[answer(9, &[(2, true)])]), JoinAction::JoinRequest { cluster: 9 });
    let refused = JoinAction::Refuse { found: 8, own: 9 };
    assert_eq!(again(&[answer(8, &[(2, true)])]), refused);
    // The member must not bootstrap a second cluster in place of the first.
    assert!(matches!(again(&[]), JoinAction::Wait(_)));
}

#[test]
fn member_joins_the_recovered_cluster_even_if_the_old_one_runs() {
    let mut recovered = answer(9, &[(1, true)]);
    recovered.found.lineage = Lineage::default().after(8, std::iter::empty());
    let answers = [answer(8, &[(2, true)]), recovered];
    let again = JoinInputs {
        state: DirectoryState::New,
        marks: DirectoryMarks::default(),
        may_bootstrap: false,
        initial_member: INITIAL_MEMBER,
        own: None,
        boot: None,
        is_lone: false,
        has_seeds: true,
        past: Some(PriorMembership { cluster: Some(8) }),
        history: None,
        successor: None,
        answers: &answers,
    };
    assert_eq!(decide(&again), JoinAction::JoinRequest { cluster: 9 });
}

#[test]
fn former_member_is_archived_and_one_that_left_stays_out_without_seeds() {
    let removed = DirectoryState::Removed;
    assert_eq!(decided(removed, false, &[]), JoinAction::Archive);
    let left = DirectoryState::Left;
    assert_eq!(decided(left, false, &[]), JoinAction::Archive);
    let alone = JoinInputs {
        state: left,
        marks: DirectoryMarks::default(),
        may_bootstrap: true,
        initial_member: INITIAL_MEMBER,
        own: None,
        boot: None,
        is_lone: true,
        has_seeds: false,
        past: None,
        history: None,
        successor: None,
        answers: &[],
    };
    assert_eq!(decide(&alone), JoinAction::StayOut);
}
