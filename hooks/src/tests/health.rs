//! Tests of the health assessment.

use health::Verdict;

use super::fixture::agent;
use crate::model::agent::{AgentStatus, Alarm};
use crate::model::health::{Reason, judge};

fn told(status: &AgentStatus) -> (Verdict, String) {
    let (health, reasons) = judge(status, None);
    (health, reasons.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))
}

#[test]
fn unreachable_member_means_degraded_and_quorum_loss_means_down() {
    let mut view = agent(0, &[1, 2]);
    assert_eq!(told(&view), (Verdict::Healthy, String::new()));
    view.members[1].is_alive = None;
    assert_eq!(
        judge(&view, None).0,
        Verdict::Healthy,
        "unknown liveness does not count as unreachable"
    );
    view.members[2].is_alive = Some(false);
    let line = "etcd/2 is unreachable: start it, or juju remove-unit --force";
    assert_eq!(told(&view), (Verdict::Degraded, line.to_owned()));
    view.members[1].is_alive = Some(false);
    view.is_ready = false;
    let line = "no quorum, etcd/1, etcd/2 are unreachable: start them";
    assert_eq!(told(&view), (Verdict::Down, line.to_owned()));
}

#[test]
fn unreachable_learner_does_not_degrade_the_cluster() {
    let mut view = agent(0, &[1]);
    (view.members[1].is_alive, view.members[1].is_learner) = (Some(false), true);
    assert_eq!(judge(&view, None).0, Verdict::Healthy);
}

#[test]
fn alarm_names_the_unit_or_option_and_reports_no_unit_as_unreachable() {
    let mut view = agent(0, &[1, 2]);
    let alarm = |kind: &str| Alarm { member: format!("{:016x}", 1), alarm: kind.to_owned() };
    view.alarms = vec![alarm("NOSPACE")];
    let (health, line) = told(&view);
    assert_eq!(health, Verdict::Degraded);
    assert!(line.contains("NOSPACE") && line.contains("quota-backend-bytes"), "{line}");
    assert!(!line.contains("unreachable"), "{line}");
    view.alarms = vec![alarm("CORRUPT")];
    assert!(told(&view).1.contains("the data of etcd/1 differs: save it"));
    view.alarms[0].member = format!("{:016x}", 0);
    assert_eq!(judge(&view, None), (Verdict::Degraded, vec![Reason::ClusterCorrupt]));
}

#[test]
fn exceeded_quota_is_reported_before_the_first_write_is_rejected() {
    let mut view = agent(0, &[]);
    (view.in_use_bytes, view.quota_bytes) = (7, 8);
    assert_eq!(judge(&view, None).0, Verdict::Healthy);
    view.quota_bytes = 7;
    assert_eq!(judge(&view, None).1, [Reason::NoSpace { is_alarm: false }]);
}

#[test]
fn verdict_and_advice_of_the_agent_are_shown_for_a_problem_that_the_charm_does_not_know() {
    for verdict in ["degraded", "of-a-newer-release"] {
        let json =
            format!(r#"{{"is_ready":true,"health":"{verdict}","advice":["stop the copy"]}}"#);
        let view: AgentStatus = serde_json::from_str(&json).unwrap();
        assert_eq!(told(&view), (Verdict::Degraded, "stop the copy".to_owned()));
    }
}
