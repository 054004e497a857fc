//! Members that have seeds and nothing else.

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
fn a_valid_directory_resumes_whatever_anybody_says() {
    for answers in [vec![], vec![answer(9, &[(2, true)])]] {
        assert_eq!(decided(DirectoryState::Valid, true, &answers), Action::Resume);
        assert_eq!(decided(DirectoryState::Valid, false, &answers), Action::Resume);
    }
}

#[test]
fn without_an_answer_only_a_founder_begins() {
    for answers in [vec![], vec![answer(FOUNDER.0, &[])]] {
        assert_eq!(decided(DirectoryState::New, true, &answers), Action::Found);
        assert!(matches!(decided(DirectoryState::New, false, &answers), Action::Wait(_)));
    }
}

#[test]
fn a_cluster_that_answers_is_joined_even_by_one_that_may_found() {
    let answers = [answer(9, &[(2, true)]), answer(9, &[(2, true)])];
    for may_found in [false, true] {
        let claim = Action::Claim { cluster: 9 };
        assert_eq!(decided(DirectoryState::New, may_found, &answers), claim);
    }
}

#[test]
fn a_founder_starts_late_as_itself_but_on_a_lost_disk_as_a_claimant() {
    let late = [answer(FOUNDER.0, &[(1, false), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &late), Action::Found);
    let lost = [answer(FOUNDER.0, &[(1, true), (2, true)])];
    assert_eq!(decided(DirectoryState::New, true, &lost), Action::Claim { cluster: 0xc });
    assert_eq!(decided(DirectoryState::New, false, &late), Action::Claim { cluster: 0xc });
}

#[test]
fn a_founder_that_somebody_has_met_or_removed_is_not_awaited_whatever_others_say() {
    let behind = answer(FOUNDER.0, &[(1, false), (2, true)]);
    for better in [&[(1, true), (2, true)][..], &[(2, true), (3, true)]] {
        let answers = [behind.clone(), answer(FOUNDER.0, better)];
        let claim = Action::Claim { cluster: FOUNDER.0 };
        assert_eq!(decided(DirectoryState::New, true, &answers), claim);
    }
}

#[test]
fn a_member_that_knows_no_members_yet_is_a_sign_of_a_cluster_all_the_same() {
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
    assert_eq!(founding(false, FOUNDER.0), Action::Found, "its fellow founder");
    // Only this member could have admitted that peer, before it lost its disk.
    assert!(matches!(founding(true, FOUNDER.0), Action::Wait(_)));
    assert!(matches!(founding(false, 9), Action::Wait(_)));
}

#[test]
fn a_directory_with_a_past_founds_nothing_although_it_was_told_to() {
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
fn one_that_was_archived_joins_its_own_cluster_or_none() {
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
fn one_of_a_cluster_that_was_recovered_joins_that_whoever_still_runs_the_old_one() {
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
fn what_is_no_more_is_put_aside_and_one_that_left_stays_away_without_seeds() {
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
