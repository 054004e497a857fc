//! Tests for members that have only seeds: no witness, backups or platform.

use super::*;
use crate::machine::Lineage;
use crate::peer::{Discovered, DiscoveredMember};
use crate::url::PeerAddress;

pub(super) const FOUNDER: (u64, MemberId) = (0xc, MemberId(1));

pub(super) fn answer(cluster: u64, members: &[(u64, bool)]) -> Answer {
    let member = |&(id, is_pinned)| DiscoveredMember { id, peer_urls: Vec::new(), is_pinned };
    Answer {
        address: PeerAddress::parse("http://127.0.0.1:1").expect("valid"),
        presence: None,
        found: Discovered {
            cluster,
            members: members.iter().map(member).collect(),
            removed: Vec::new(),
            speaker: None,
            lineage: Lineage::default(),
        },
    }
}

fn decided(state: DirectoryState, may_found: bool, answers: &[Answer]) -> Action {
    let has_seeds = true;
    decide(&Situation {
        state,
        may_found,
        founder: FOUNDER,
        own: None,
        boot: None,
        is_lone: false,
        has_seeds,
        past: None,
        answers,
    })
}

#[test]
fn valid_directory_resumes_regardless_of_responses() {
    for answers in [vec![], vec![answer(9, &[(2, true)])]] {
        assert_eq!(decided(DirectoryState::Valid, true, &answers), Action::Resume);
        assert_eq!(decided(DirectoryState::Valid, false, &answers), Action::Resume);
    }
}

#[test]
fn without_responses_only_an_initial_member_bootstraps() {
    for answers in [vec![], vec![answer(FOUNDER.0, &[])]] {
        assert_eq!(decided(DirectoryState::New, true, &answers), Action::Found);
        assert!(matches!(decided(DirectoryState::New, false, &answers), Action::Wait(_)));
    }
}

#[test]
fn running_cluster_is_joined_even_if_bootstrap_is_allowed() {
    let answers = [answer(9, &[(2, true)]), answer(9, &[(2, true)])];
    for may_found in [false, true] {
        let claim = Action::Claim { cluster: 9 };
        assert_eq!(decided(DirectoryState::New, may_found, &answers), claim);
    }
}

#[test]
fn late_initial_member_keeps_its_id_but_rejoins_after_disk_loss() {
    let late = [answer(FOUNDER.0, &[(1, false), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &late), Action::Found);
    let lost = [answer(FOUNDER.0, &[(1, true), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &lost), Action::Claim { cluster: 0xc });
    assert_eq!(decided(DirectoryState::New, false, &late), Action::Claim { cluster: 0xc });
}

#[test]
fn initial_member_that_any_peer_has_seen_or_removed_is_not_awaited() {
    let behind = answer(FOUNDER.0, &[(1, false), (2, true)]);
    for better in [&[(1, true), (2, true)][..], &[(2, true), (3, true)]] {
        let answers = [behind.clone(), answer(FOUNDER.0, better)];
        let claim = Action::Claim { cluster: FOUNDER.0 };
        assert_eq!(decided(DirectoryState::New, true, &answers), claim);
    }
}

#[test]
fn peer_without_a_member_list_still_indicates_a_cluster() {
    let founding = |is_lone, cluster| {
        decide(&Situation {
            state: DirectoryState::New,
            may_found: true,
            founder: FOUNDER,
            own: None,
            boot: None,
            is_lone,
            has_seeds: true,
            past: None,
            answers: &[answer(cluster, &[])],
        })
    };
    assert_eq!(founding(false, FOUNDER.0), Action::Found, "another initial member");
    // Only this member could have admitted that peer, before it lost its disk.
    assert!(matches!(founding(true, FOUNDER.0), Action::Wait(_)));
    assert!(matches!(founding(false, 9), Action::Wait(_)));
}

#[test]
fn previously_used_directory_never_bootstraps() {
    for cluster in [None, Some(FOUNDER.0)] {
        let now = |answers| {
            decide(&Situation {
                state: DirectoryState::New,
                may_found: true,
                founder: FOUNDER,
                own: None,
                boot: None,
                is_lone: true,
                has_seeds: false,
                past: Some(Past { cluster }),
                answers,
            })
        };
        assert!(matches!(now(&[]), Action::Wait(_)));
        let awaited = [answer(FOUNDER.0, &[(1, false), (2, true)])];
        assert_eq!(now(&awaited), Action::Claim { cluster: FOUNDER.0 });
    }
}

#[test]
fn seeds_of_different_clusters_decide_nothing() {
    let answers = [answer(8, &[(2, true)]), answer(9, &[(2, true)])];
    assert!(matches!(decided(DirectoryState::New, true, &answers), Action::Wait(_)));
}

#[test]
fn archived_member_joins_only_its_own_cluster() {
    let again = |answers: &[Answer]| {
        decide(&Situation {
            state: DirectoryState::New,
            may_found: true,
            founder: FOUNDER,
            own: None,
            boot: None,
            is_lone: false,
            has_seeds: true,
            past: Some(Past { cluster: Some(9) }),
            answers,
        })
    };
    assert_eq!(again(&[answer(9, &[(2, true)])]), Action::Claim { cluster: 9 });
    let refused = Action::Refuse { found: 8, own: 9 };
    assert_eq!(again(&[answer(8, &[(2, true)])]), refused);
    // The member must not bootstrap a second cluster in place of the first.
    assert!(matches!(again(&[]), Action::Wait(_)));
}

#[test]
fn member_joins_the_recovered_cluster_even_if_the_old_one_runs() {
    let mut recovered = answer(9, &[(1, true)]);
    recovered.found.lineage = Lineage::default().after(8, std::iter::empty());
    let answers = [answer(8, &[(2, true)]), recovered];
    let again = Situation {
        state: DirectoryState::New,
        may_found: false,
        founder: FOUNDER,
        own: None,
        boot: None,
        is_lone: false,
        has_seeds: true,
        past: Some(Past { cluster: Some(8) }),
        answers: &answers,
    };
    assert_eq!(decide(&again), Action::Claim { cluster: 9 });
}

#[test]
fn former_member_is_archived_and_one_that_left_stays_out_without_seeds() {
    let removed = DirectoryState::Removed;
    assert_eq!(decided(removed, false, &[]), Action::Archive);
    let left = DirectoryState::Left;
    assert_eq!(decided(left, false, &[]), Action::Archive);
    let alone = Situation {
        state: left,
        may_found: true,
        founder: FOUNDER,
        own: None,
        boot: None,
        is_lone: true,
        has_seeds: false,
        past: None,
        answers: &[],
    };
    assert_eq!(decide(&alone), Action::StayAway);
}
