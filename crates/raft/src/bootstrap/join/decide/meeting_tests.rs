//! Member `a` starts and finds a cluster that has replaced its own.

use lineage::{Amendment, Concession, End, HexId, Mark, Record};

use super::rule_tests::{CLUSTER, evaluated, leaderless, quorate};
use super::tests::INITIAL_MEMBER;
use super::*;

const SUCCESSOR: u64 = 8;
const SUPERSEDED: DirectoryState = DirectoryState::Superseded { successor_cluster: SUCCESSOR };

/// The successor has the first ten changes, and begins at change 100.
const SHARED: u64 = 10;
const FIRST_CHANGE: u64 = 100;

fn mark(change: u64) -> Mark {
    Mark { revision: change.cast_signed(), change, position: None }
}

fn restored() -> Record {
    let end = End { last: mark(SHARED), committed: mark(SHARED) };
    Record::default().descendant(CLUSTER, end)
}

fn recovered() -> Record {
    let mut record = restored();
    record.replace(CLUSTER);
    record
}

fn successor(mut record: Record, writes: u64) -> SeedResponse {
    record.note_quiet(mark(FIRST_CHANGE), mark(FIRST_CHANGE));
    let history = record.history(SUCCESSOR, mark(FIRST_CHANGE + writes));
    let mut peer = quorate();
    (peer.found.cluster, peer.found.history) = (SUCCESSOR, Some(Box::new(history)));
    peer
}

fn known(peer: &SeedResponse) -> KnownCluster {
    KnownCluster { cluster: SUCCESSOR, peer_urls: vec![peer.address.to_string()] }
}

fn decided(state: DirectoryState, own_writes: u64, peer: SeedResponse) -> JoinAction {
    let history = Record::default().history(CLUSTER, mark(SHARED + own_writes));
    let recorded = (state == SUPERSEDED).then(|| known(&peer));
    let marks = DirectoryMarks { holds_writes: own_writes > 0, ..DirectoryMarks::default() };
    evaluated(
        state,
        &[peer],
        // A member that has left returns only if the platform names it.
        |boot| {
            boot.platform.desired_names =
                (state == DirectoryState::Left).then(|| ["a".to_owned()].into())
        },
        |now| {
            decide(&JoinInputs {
                history: Some(&history),
                successor: recorded.as_ref(),
                marks,
                ..*now
            })
        },
    )
}

#[test]
fn member_stops_whichever_side_has_writes() {
    let valid = DirectoryState::Valid;
    let stops = JoinAction::Supersede(known(&quorate()));
    assert_eq!(decided(valid, 1, successor(recovered(), 0)), stops);
    assert_eq!(decided(valid, 0, successor(recovered(), 0)), stops);
    assert_eq!(decided(valid, 1, successor(recovered(), 1)), stops);
}

#[test]
fn restored_copy_at_a_members_address_stops_no_member() {
    let mut copy = successor(restored(), 1);
    copy.address = PeerAddress::parse("http://b:1").unwrap();
    assert_eq!(decided(DirectoryState::Valid, 0, copy), JoinAction::Resume);
}

#[test]
fn member_that_a_forced_cluster_has_removed_archives_only_shared_writes() {
    let mut record = Record::default();
    record.fork(CLUSTER, End { last: mark(SHARED), committed: mark(SHARED) });
    let mut forced = quorate();
    forced.found.members.retain(|member| member.id != INITIAL_MEMBER.1.0);
    forced.found.history = Some(Box::new(record.history(CLUSTER, mark(FIRST_CHANGE))));
    assert_eq!(decided(DirectoryState::Removed, 0, forced.clone()), JoinAction::Archive);
    for state in [DirectoryState::Removed, DirectoryState::RolledBack { last: (1, 1) }] {
        let action = decided(state, 2, forced.clone());
        assert!(
            matches!(action, JoinAction::Hold { meeting, .. } if meeting.own.writes == 2),
            "{action:?}"
        );
    }
}

#[test]
fn superseded_member_keeps_its_writes_until_an_operator_chooses() {
    let joins = JoinAction::JoinRequest { cluster: SUCCESSOR };
    assert_eq!(decided(SUPERSEDED, 0, successor(recovered(), 1)), joins);
    let action = decided(SUPERSEDED, 2, successor(recovered(), 0));
    assert!(matches!(action, JoinAction::Hold { meeting, .. } if meeting.own.writes == 2));

    let mut kept = recovered();
    kept.amend(Amendment::Discard { cluster_id: HexId(CLUSTER), writes: 2 });
    assert_eq!(decided(SUPERSEDED, 2, successor(kept, 1)), joins);

    let mut given_up = recovered();
    given_up.amend(Amendment::Concede(Concession {
        cluster_id: HexId(CLUSTER),
        peer_urls: Vec::new(),
        recovering_member: Some(HexId(INITIAL_MEMBER.1.0)),
        revision: 101,
    }));
    let recovers = JoinAction::RecoverChosen { successor: known(&quorate()), revision: 101 };
    assert_eq!(decided(SUPERSEDED, 2, successor(given_up, 1)), recovers);
}

#[test]
fn superseded_member_resumes_once_its_own_cluster_is_back_at_the_successors_address() {
    assert_eq!(decided(SUPERSEDED, 0, quorate()), JoinAction::Reinstate);
    assert_eq!(decided(SUPERSEDED, 1, leaderless()), JoinAction::Reinstate);
    let waits = JoinAction::AwaitRecoveredCluster { recovers: false };
    assert_eq!(decided(SUPERSEDED, 0, leaderless()), waits);
}

#[test]
fn member_that_left_archives_only_writes_that_the_successor_has() {
    let returns = |own_writes| decided(DirectoryState::Left, own_writes, successor(recovered(), 1));
    assert_eq!(returns(0), JoinAction::Archive);
    assert!(matches!(returns(2), JoinAction::Hold { .. }), "{:?}", returns(2));
}
