//! The order of findings, the verdict and the thresholds.

use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use super::*;

const DAY_S: i64 = 24 * 3600;

fn usage(in_use_bytes: u64) -> QuotaUsage {
    QuotaUsage { in_use_bytes, quota_bytes: 1000 }
}

fn warnings() -> Facts<char> {
    let progress = |entries_behind, is_learner| Progress { entries_behind, is_learner };
    Facts {
        unreachable_learners: vec!['l'],
        quotas: vec![('a', usage(800)), ('b', usage(799))],
        remote_conditions: vec![('b', "stop the copy".to_owned())],
        impaired_learners: vec![('k', Impairment::DiskFull)],
        progress: vec![
            ('a', progress(0, false)),
            ('k', progress(0, true)),
            ('m', progress(5_000, true)),
            ('n', progress(5_001, true)),
        ],
        certificates: vec![('a', Validity { not_before_s: None, not_after_s: 9 })],
        limits: vec![('a', LimitCounts::default()), ('b', LimitCounts { exceeded: 1, near: 0 })],
        now_s: 2,
        ..Facts::default()
    }
}

#[test]
fn replica_awaits_no_promotion() {
    let found = findings(Facts { replicas: vec!['m'], ..warnings() });
    assert!(found.iter().all(|finding| finding.kind() != FindingKind::Promotable), "{found:?}");
}

#[test]
fn warnings_leave_the_cluster_healthy() {
    let found = findings(warnings());
    let expected = [
        Finding::UnreachableLearners(vec!['l']),
        Finding::ImpairedLearner('k', Impairment::DiskFull),
        Finding::ImpairedLearner('n', Impairment::Lagging),
        Finding::RemoteCondition('b', "stop the copy".to_owned()),
        Finding::QuotaLow('a', usage(800)),
        Finding::Certificate { member: 'a', not_after_s: 9, expiry: Expiry::Soon { left_s: 7 } },
        Finding::Limit('b', LimitCounts { exceeded: 1, near: 0 }),
        Finding::Promotable('m'),
    ];
    assert_eq!(found, expected);
    assert_eq!(Verdict::of(&found), Verdict::Healthy);
    assert_eq!(findings(Facts::<char>::default()), []);
}

#[test]
fn worst_finding_comes_first() {
    let found = findings(Facts {
        quorum: Quorum::Lost,
        unreachable_voters: vec!['c', 'd'],
        corrupt: vec![Some('b')],
        no_space: vec!['a'],
        local_conditions: vec!["wait".to_owned()],
        ..warnings()
    });
    let expected = [
        Finding::NoQuorum(vec!['c', 'd']),
        Finding::Corrupt(vec!['b']),
        Finding::NoSpace { alarms: vec!['a'], quotas: vec![('a', usage(800))] },
        Finding::UnreachableVoters(vec!['c', 'd']),
        Finding::LocalCondition("wait".to_owned()),
    ];
    assert_eq!(found[..expected.len()], expected);
    assert!(!found.iter().any(|it| matches!(it, Finding::QuotaLow(..) | Finding::Promotable(_))));
}

#[test]
fn each_problem_decides_the_verdict_despite_warnings() {
    for (facts, verdict) in [
        (Facts { quorum: Quorum::Lost, ..warnings() }, Verdict::Down),
        (Facts { quorum: Quorum::Leaderless, ..warnings() }, Verdict::Down),
        (Facts { quorum: Quorum::Stalled, ..warnings() }, Verdict::Down),
        (
            Facts { impaired_voters: vec![('b', Impairment::DiskFull)], ..warnings() },
            Verdict::Degraded,
        ),
        (Facts { corrupt: vec![Some('b')], ..warnings() }, Verdict::Degraded),
        (Facts { corrupt: vec![None], ..warnings() }, Verdict::Degraded),
        (Facts { no_space: vec!['b'], ..warnings() }, Verdict::Degraded),
        (Facts { quotas: vec![('a', usage(1000))], ..warnings() }, Verdict::Degraded),
        (Facts { quotas: vec![('a', usage(999))], ..warnings() }, Verdict::Healthy),
        (Facts { unreachable_voters: vec!['c'], ..warnings() }, Verdict::Degraded),
        (Facts { local_conditions: vec!["wait".to_owned()], ..warnings() }, Verdict::Degraded),
    ] {
        let found = findings(facts);
        assert_eq!(Verdict::of(&found), verdict, "{found:?}");
    }
}

#[test]
fn every_kind_has_an_example_and_a_name_of_its_own() {
    for kind in FindingKind::ALL.iter().copied() {
        let kinds: Vec<_> = findings(Facts::example(kind, 'b')).iter().map(Finding::kind).collect();
        assert_eq!(kinds, [kind]);
        assert_eq!(FindingKind::parse(kind.as_str()), Some(kind));
    }
}

#[test]
fn voter_that_is_far_behind_is_lagging_once_and_degrades_the_cluster() {
    let behind = Progress { entries_behind: 5_001, is_learner: false };
    let found = findings(Facts {
        progress: vec![('b', behind), ('c', behind)],
        impaired_voters: vec![('b', Impairment::Lagging), ('b', Impairment::LogStalled)],
        ..Facts::default()
    });
    let expected = [
        Finding::ImpairedVoter('b', Impairment::LogStalled),
        Finding::ImpairedVoter('b', Impairment::Lagging),
        Finding::ImpairedVoter('c', Impairment::Lagging),
    ];
    assert_eq!(found, expected);
    assert_eq!(Verdict::of(&found), Verdict::Degraded);
}

#[test]
fn database_without_a_quota_is_never_low() {
    assert!(!QuotaUsage { in_use_bytes: u64::MAX, quota_bytes: 0 }.is_low());
    assert!(QuotaUsage { in_use_bytes: u64::MAX, quota_bytes: 1 }.is_exceeded());
}

#[test]
fn certificate_is_reported_in_its_last_month_or_its_last_tenth() {
    for (not_before_s, warning_s) in
        [(None, 30 * DAY_S), (Some(-365 * DAY_S), 30 * DAY_S), (Some(-DAY_S), DAY_S / 10)]
    {
        let validity = Validity { not_before_s, not_after_s: 0 };
        assert_eq!(validity.warning(-warning_s), None);
        assert_eq!(validity.warning(1 - warning_s), Some(Expiry::Soon { left_s: warning_s - 1 }));
        assert_eq!(validity.warning(0), Some(Expiry::Expired));
    }
}

#[test]
fn unknown_verdict_reads_as_degraded() {
    let read = |word: &str| Verdict::deserialize(StrDeserializer::<Error>::new(word)).unwrap();
    for verdict in [Verdict::Healthy, Verdict::Degraded, Verdict::Down] {
        assert_eq!(read(&verdict.to_string()), verdict);
    }
    assert_eq!(read("recovering"), Verdict::Degraded);
}

#[test]
fn fewer_or_more_voters_than_desired_are_a_warning() {
    for voters in 1..=4 {
        let size = ClusterSize { voters, desired: 3 };
        let found = findings(Facts::<char> { size: Some(size), ..Facts::default() });
        assert_eq!(found, Vec::from_iter((voters != 3).then_some(Finding::WrongSize(size))));
        assert_eq!(Verdict::of(&found), Verdict::Healthy);
    }
}

#[test]
fn different_cluster_ids_degrade_the_cluster() {
    let found = |cluster_ids| findings(Facts::<char> { cluster_ids, ..Facts::default() });
    assert_eq!(found(vec![7, 7]), []);
    assert_eq!(found(vec![7, 5, 7]), [Finding::DifferentClusters(vec![5, 7])]);
    assert_eq!(Verdict::of(&found(vec![7, 5])), Verdict::Degraded);
}
