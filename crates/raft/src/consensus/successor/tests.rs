//! Tests of choosing a leadership transfer target, including clusters with a dead or corrupt member.

use std::time::{Duration, Instant};

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmRequest, AlarmType};
use store::{MemberId, Op};

use super::{SuccessorCandidate, best};
use crate::harness::{Member, PATIENCE, cluster, leader, put, until};

/// Enough repetitions that a random choice cannot pass by chance.
const DRAWS: usize = 32;

/// Maximum attempts. On a busy machine an unplanned election can invalidate one.
const ATTEMPTS_MAX: usize = 5;

fn of(known: &[(u64, Option<u64>, u64)], draws: &[u32]) -> Option<u64> {
    let candidates = known.iter().map(|(id, silence_ms, progress)| SuccessorCandidate {
        id: *id,
        silence: silence_ms.map(Duration::from_millis),
        progress: *progress,
    });
    let mut draws = draws.iter().copied();
    let (led, limit) = (Duration::from_millis(500), Duration::from_secs(2));
    best(candidates, led, limit, || draws.next().unwrap_or(0))
}

#[test]
fn successor_is_random_among_live_members_with_the_longest_log() {
    assert_eq!(of(&[(1, Some(90), 7), (2, Some(10), 8)], &[]), Some(2));
    assert_eq!(of(&[(1, Some(90), 8), (2, Some(10), 8)], &[5, 4]), Some(1));
    assert_eq!(of(&[(1, Some(90), 8), (2, Some(10), 8)], &[4, 5]), Some(2));
}

#[test]
fn unreachable_member_is_not_chosen_however_long_its_log() {
    assert_eq!(of(&[(1, Some(2_000), 9), (2, Some(10), 1)], &[]), Some(2));
    assert_eq!(of(&[(1, None, 9), (2, Some(10), 1)], &[]), Some(2));
    assert_eq!(of(&[(1, None, 9), (2, Some(2_000), 9)], &[]), None);
    assert_eq!(of(&[], &[]), None);
}

#[test]
fn member_last_heard_before_this_leadership_comes_last() {
    assert_eq!(of(&[(1, Some(900), 9), (2, Some(400), 1)], &[]), Some(2));
    // A leader that transfers leadership right after its election last heard from the voters when they voted.
    assert_eq!(of(&[(1, Some(900), 9), (2, Some(800), 1)], &[]), Some(1));
}

fn draws(leading: &Member, avoid: &[MemberId]) -> Vec<Option<MemberId>> {
    let mut drawn: Vec<_> =
        (0..DRAWS).map(|_| leading.node.shared().best_successor(avoid)).collect();
    drawn.sort();
    drawn.dedup();
    drawn
}

async fn alarm(leading: &Member, action: AlarmAction, member: MemberId) {
    let request = AlarmRequest {
        action: action.into(),
        member_id: member.0,
        alarm: AlarmType::Corrupt.into(),
    };
    let deadline = Instant::now() + PATIENCE;
    while let Err(error) = leading.node.propose_op(Op::Alarm(request)).await {
        assert!(Instant::now() < deadline, "{error}");
    }
}

/// Regression test: a follower that has just died has the longest log as often as a live one. Half of the stopping
/// leaders transferred leadership to it, leaving the cluster without a leader for seconds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_is_not_given_to_a_member_that_is_gone_or_corrupt() {
    for _ in 0..ATTEMPTS_MAX {
        if is_given_to_the_living().await {
            return;
        }
    }
    panic!("no leadership transfer happened in {ATTEMPTS_MAX} attempts");
}

/// Returns false if an unplanned election, as on a busy machine, made the attempt inconclusive.
async fn is_given_to_the_living() -> bool {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    put(&members[0].node, "k", "v").await;
    let leading = members.remove(leader(&members).await);
    let term = leading.node.status().term;
    let leads = || {
        let now = leading.node.status();
        now.is_leader && now.term == term
    };
    let (one, other) = (members[0].node.member_id(), members[1].node.member_id());
    until("both to be known", || {
        let mut both = vec![Some(one), Some(other)];
        both.sort();
        draws(&leading, &[]) == both || !leads()
    })
    .await;

    alarm(&leading, AlarmAction::Activate, other).await;
    until("only the healthy member to be chosen", || {
        draws(&leading, &[]) == [Some(one)] || !leads()
    })
    .await;
    alarm(&leading, AlarmAction::Deactivate, other).await;

    members.pop().expect("the other").node.shutdown().await;
    until("no successor instead of the dead member", || {
        draws(&leading, &[one]) == [None] || !leads()
    })
    .await;
    until("only the live member to be chosen", || draws(&leading, &[]) == [Some(one)] || !leads())
        .await;

    let is_given = leads() && leading.node.shared().resign(&[]).await.is_ok();
    if is_given {
        until("the live member to lead", || members[0].node.status().is_leader).await;
    }
    for member in members.into_iter().chain([leading]) {
        member.node.shutdown().await;
    }
    is_given
}
