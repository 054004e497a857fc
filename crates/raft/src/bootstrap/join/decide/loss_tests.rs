//! Whether the leaderless member `a` may recover its cluster, given the responses of its peers.

use super::rule_tests::{CLUSTER, agent, agents, empty, holder, leaderless, names, running};
use crate::bootstrap::join::loss::{LeaderlessMember, LossVerdict};
use crate::bootstrap::join::probe::SeedResponse;
use crate::model::controller_config::Platform;
use crate::peer::{BootstrapStatus, DiskState, Responder, Running};

fn loss_verdict(voters: u64, answers: &[SeedResponse], platform: &Platform) -> LossVerdict {
    let own = LeaderlessMember {
        cluster: CLUSTER,
        member: 1,
        agent: agent("a"),
        last: (2, 5),
        voters: vec![(1..=voters).collect()],
        members: agents(),
        witnessed: Vec::new(),
        silent_seed: None,
    };
    own.verdict(answers, platform)
}

#[test]
fn quorum_loss_counts_no_replica_as_a_voter_and_discards_none_of_its_writes() {
    let beside_replica = |last, size| {
        let mut replica = holder("r", DiskState::Running(Running { last, ..Running::default() }));
        replica.found = leaderless().found;
        replica.found.responder =
            Some(Responder { member: 9, bootstrap_status: BootstrapStatus::None });
        replica.presence.as_mut().expect("a presence").is_replica = true;
        let platform = Platform { desired_size: Some(size), ..Platform::default() };
        loss_verdict(3, &[empty("b"), empty("c"), replica], &platform)
    };
    assert_eq!(beside_replica(Some((2, 5)), 3), LossVerdict::Recover);
    assert_eq!(beside_replica(Some((2, 6)), 3), LossVerdict::LeaveToOperator("r".to_owned()));
    let with_silent_voter = beside_replica(Some((2, 5)), 4);
    assert!(matches!(with_silent_voter, LossVerdict::Await(_)), "{with_silent_voter:?}");
}

#[test]
fn quorum_loss_needs_every_response_and_the_longest_log_recovers() {
    let recovers = |voters: u64, answers: &[SeedResponse], platform: &Platform| {
        loss_verdict(voters, answers, platform) == LossVerdict::Recover
    };
    let unknown = Platform::default();
    assert!(recovers(3, &[empty("b"), holder("c", DiskState::Corrupt)], &unknown));
    assert!(!recovers(3, &[empty("b"), holder("c", DiskState::Starting)], &unknown));
    assert!(!recovers(3, &[leaderless(), empty("c")], &unknown), "two are a quorum");
    assert!(!recovers(3, &[empty("b"), empty("x")], &unknown), "c is silent");
    for (last, is_best) in [((2, 5), true), ((2, 6), false)] {
        let old = holder("c", DiskState::RolledBack { last });
        assert_eq!(recovers(3, &[empty("b"), old], &unknown), is_best);
    }
    let renamed =
        Platform { existing_names: names("abx"), desired_size: Some(3), ..unknown.clone() };
    assert!(recovers(3, &[empty("b"), empty("x")], &renamed));
    assert!(!recovers(3, &[empty("b"), empty("b")], &renamed));
    for (last, is_best) in [((1, 9), true), ((2, 5), false), ((2, 6), false)] {
        let other = running(&[1, 2], Running { last: Some(last), ..Running::default() });
        assert_eq!(recovers(4, &[other, empty("c")], &unknown), is_best, "{last:?}");
    }
}
