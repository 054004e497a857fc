//! `health`: the health of every member and of the cluster.

use health::Verdict;
use hooks::Unit;
use hooks::model::agent::{AgentStatus, Member, PrefixSize, State};
use hooks::model::health::{Reason, UnitView, further_findings, judge};
use hooks::model::status::cause_in;
use juju::Parameters;

use crate::outcome::{Failure, Outcome, Results, results, status};

/// Reports the cluster's health as this unit sees it (`healthy`, `degraded` or `down`), the affected units, the remedy,
/// whether each member is reachable, and a command that writes a key.
///
/// # Errors
///
/// When the cluster rejects client requests or the member does not respond. The failure carries the results known so
/// far.
pub(crate) fn health(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let status = status(unit)?;
    let units = unit.tolerate(hooks::observe(unit)).map(|facts| UnitView::of(&facts, &status));
    let mut results = outcome_of(&status, units.as_ref())?;
    let connect =
        format!("juju exec --unit {} -- quoratectl put greeting hello", unit.environment.unit);
    results.insert("connect".to_owned(), connect);
    Ok(results)
}

fn outcome_of(status: &AgentStatus, units: Option<&UnitView>) -> Outcome {
    let (health, reasons) = judge(status, units);
    let results = describe(status, health, &reasons);
    let is_cut_off = status.state == State::Starting && status.reaches_no_quorum();
    if status.state != State::Member && !is_cut_off {
        let reason = if status.reason.is_empty() {
            "no reason given".to_owned()
        } else {
            cause_in(&status.reason)
        };
        let message = format!(
            "this unit is not a serving member, it is {}: {reason}; run the action on another unit",
            status.state.as_str()
        );
        return Err(Failure { message, results });
    }
    match reasons.first() {
        Some(reason) if reason.is_refusing() => {
            let message = format!("the cluster is {health}: {}", advice(status, reason));
            Err(Failure { message, results })
        }
        _ => Ok(results),
    }
}

fn describe(status: &AgentStatus, health: Verdict, reasons: &[Reason]) -> Results {
    let mut lines: Vec<String> = status.members.iter().map(|member| line(status, member)).collect();
    let advice: Vec<String> = reasons.iter().map(|reason| advice(status, reason)).collect();
    lines.extend(advice.iter().cloned());
    let further = further_findings(status).into_iter();
    let is_new = |line: &String| !advice.iter().any(|shown| shown.contains(line));
    lines.extend(further.filter(is_new));
    lines.extend(status.version_notice.clone());
    let summary = format!("cluster is {health}");
    lines.push(summary.clone());
    let reachable =
        status.members.iter().filter(|member| is_alive(status, member) == Some(true)).count();
    let leader = status.members.iter().find(|member| Some(&member.id) == status.leader.as_ref());
    let alarms = status.alarms.iter().map(|alarm| alarm.alarm.as_str());
    results([
        ("output", lines.join("\n")),
        ("result-map.message", summary),
        ("cluster", health.to_string()),
        ("advice", advice.join("; ")),
        ("members", status.members.len().to_string()),
        ("members-reachable", reachable.to_string()),
        ("leader", leader.map(|leader| leader.name.clone()).unwrap_or_default()),
        ("alarms", alarms.collect::<Vec<_>>().join(",")),
        ("revision", status.revision.to_string()),
        ("version", status.workload_version().to_owned()),
        ("quorate-versions", status.member_versions()),
    ])
}

/// Prefixes are named here and not in the unit's status, which every `juju status` shows without being asked for keys.
fn advice(status: &AgentStatus, reason: &Reason) -> String {
    if !matches!(reason, Reason::NoSpace { .. }) || status.largest_prefixes.is_empty() {
        return reason.to_string();
    }
    let describe = |PrefixSize { prefix, is_v2, bytes }: &PrefixSize| {
        format!("{prefix} ({}{bytes} bytes)", if *is_v2 { "v2, " } else { "" })
    };
    let named: Vec<_> = status.largest_prefixes.iter().map(describe).collect();
    format!("{reason}; the largest prefixes are {}; see action usage", named.join(", "))
}

fn line(status: &AgentStatus, member: &Member) -> String {
    let name = if member.name.is_empty() { "not started yet" } else { &member.name };
    let is_leader = Some(&member.id) == status.leader.as_ref();
    let role =
        Some(if is_leader { "leader" } else { member.role() }).filter(|it| *it != "follower");
    let zone = member.zone.as_ref().map(|zone| format!("zone {zone}"));
    let about =
        [Some(name), role, zone.as_deref()].into_iter().flatten().collect::<Vec<_>>().join(", ");
    let verdict = match is_alive(status, member) {
        Some(true) if member.impairments.is_empty() => "is healthy",
        Some(true) => "is impaired",
        Some(false) => "is unreachable",
        None => "has unknown health; run the action on the raft leader's unit",
    };
    let urls = member.client_urls.join(",");
    format!("member {} ({about}) {verdict}: {urls}", member.id)
        .trim_end_matches([':', ' '])
        .to_owned()
}

/// The member that returned the status is alive, whatever it knows about the others.
fn is_alive(status: &AgentStatus, member: &Member) -> Option<bool> {
    if Some(&member.id) == status.member_id.as_ref() { Some(true) } else { member.is_alive }
}

#[cfg(test)]
mod tests {
    use health::{FindingKind, Impairment};
    use hooks::model::agent::{Alarm, ReportedFinding};

    use super::*;

    fn cluster() -> AgentStatus {
        let member = |id: &str, is_alive| Member {
            id: id.to_owned(),
            name: format!("etcd-{id}"),
            client_urls: vec![format!("http://10.0.0.{id}:2379")],
            is_alive,
            ..Member::default()
        };
        AgentStatus {
            state: State::Member,
            is_ready: true,
            member_id: Some("1".to_owned()),
            leader: Some("2".to_owned()),
            members: vec![member("1", None), member("2", Some(true)), member("3", None)],
            ..AgentStatus::default()
        }
    }

    #[test]
    fn healthy_cluster_is_reported_member_by_member() {
        let results = outcome_of(&cluster(), None).unwrap();
        let text = "member 1 (etcd-1) is healthy: http://10.0.0.1:2379\nmember 2 (etcd-2, leader) is healthy: \
         http://10.0.0.2:2379\nmember 3 (etcd-3) has unknown health; run the action on the raft leader's \
         unit: http://10.0.0.3:2379\ncluster is healthy";
        assert_eq!(results["output"], text);
        assert_eq!(results["result-map.message"], "cluster is healthy");
        assert_eq!(
            (results["leader"].as_str(), results["members-reachable"].as_str()),
            ("etcd-2", "2")
        );
    }

    /// The status with a finding of this `kind` about member 3, and the text that shows it.
    fn with_finding(kind: FindingKind) -> (AgentStatus, String) {
        let message = format!("the text for {}", kind.as_str());
        let mut status = cluster();
        status.health = Some(kind.verdict());
        status.is_ready = kind.verdict() != Verdict::Down;
        status.findings = vec![ReportedFinding {
            kind: kind.as_str().to_owned(),
            member: None,
            message: message.clone(),
        }];
        if kind.verdict() != Verdict::Healthy {
            status.advice = vec![message.clone()];
        }
        let mut raise = |alarm: &str, member: &str| {
            status.alarms.push(Alarm { member: member.to_owned(), alarm: alarm.to_owned() });
        };
        let text = match (kind, Impairment::of(kind)) {
            (_, Some(impairment)) => {
                status.members[2].impairments = vec![impairment];
                &format!("etcd/3 {}", impairment.predicate())
            }
            (FindingKind::NoQuorum, _) => "no quorum",
            (FindingKind::WritesStalled, _) => "writes do not commit",
            (FindingKind::ClusterCorrupt, _) => {
                raise("CORRUPT", "0");
                "no majority agrees"
            }
            (FindingKind::Corrupt, _) => {
                raise("CORRUPT", "3");
                "the data of etcd/3 differs"
            }
            (FindingKind::NoSpace, _) => {
                raise("NOSPACE", "3");
                "alarm NOSPACE"
            }
            (FindingKind::UnreachableVoter, _) => {
                status.members[2].is_alive = Some(false);
                "etcd/3 is unreachable"
            }
            _ => &message,
        };
        (status, text.to_owned())
    }

    /// The unit's status shows the first of the same reasons.
    #[test]
    fn every_kind_of_finding_is_shown_once() {
        for kind in FindingKind::ALL.iter().copied() {
            let (status, text) = with_finding(kind);
            let results = outcome_of(&status, None).unwrap_or_else(|failure| failure.results);
            assert_eq!(results["output"].matches(&text).count(), 1, "{}", results["output"]);
            assert_eq!(results["cluster"], kind.verdict().to_string(), "{kind:?}");
            assert_eq!(
                results["advice"].is_empty(),
                kind.verdict() == Verdict::Healthy,
                "{kind:?}"
            );
        }
    }

    #[test]
    fn half_upgraded_cluster_is_healthy_and_lists_the_versions() {
        let mut status = cluster();
        status.members[0].version = Some("0.7.0".to_owned());
        status.members[1].version = Some("0.6.0".to_owned());
        status.version_notice = Some("versions differ".to_owned());
        let results = outcome_of(&status, None).unwrap();
        assert_eq!(results["quorate-versions"], "etcd-1=0.7.0, etcd-2=0.6.0, etcd-3=unknown");
        assert!(results["output"].ends_with("\nversions differ\ncluster is healthy"));
        assert_eq!(results["advice"], "");
    }

    #[test]
    fn unhealthy_cluster_fails_the_action_with_partial_results() {
        let mut status = cluster();
        status.is_ready = false;
        status.members[1].is_alive = Some(false);
        let failure = outcome_of(&status, None).unwrap_err();
        assert!(failure.message.contains("down: no quorum"), "{}", failure.message);
        assert_eq!(failure.results["cluster"], "down");
        assert!(failure.results["output"].contains("etcd-2, leader) is unreachable"));
    }

    #[test]
    fn exceeded_quota_is_reported_with_the_largest_prefixes() {
        let largest =
            r#"[{"prefix":"/a/","is_v2":false,"bytes":7},{"prefix":"/b/","is_v2":true,"bytes":2}]"#;
        let largest_prefixes = serde_json::from_str(largest).unwrap();
        let status = AgentStatus { in_use_bytes: 9, quota_bytes: 9, largest_prefixes, ..cluster() };
        let failure = outcome_of(&status, None).unwrap_err();
        let named = "the largest prefixes are /a/ (7 bytes), /b/ (v2, 2 bytes); see action usage";
        assert!(failure.message.ends_with(named), "{}", failure.message);
        assert!(failure.results["advice"].ends_with(named));
    }

    #[test]
    fn cluster_with_an_unreachable_member_is_degraded() {
        let mut status = cluster();
        status.members[2].is_alive = Some(false);
        let results = outcome_of(&status, None).unwrap();
        assert_eq!(results["cluster"], "degraded");
        assert!(results["advice"].starts_with("etcd/3 is unreachable: if this lasts"));
        assert!(results["output"].ends_with("\ncluster is degraded"), "{}", results["output"]);
    }

    #[test]
    fn member_of_a_removed_unit_is_reported_as_being_removed() {
        let mut status = cluster();
        status.name = "etcd-1".to_owned();
        status.members[2].is_alive = Some(false);
        let units = UnitView { removed: vec!["etcd/3".to_owned()], ..UnitView::default() };
        let results = outcome_of(&status, Some(&units)).unwrap();
        assert_eq!(results["advice"], "etcd/3 was removed, its member is being removed");
    }

    #[test]
    fn joining_unit_reports_that_it_is_joining() {
        let status = AgentStatus { state: State::Joining, ..AgentStatus::default() };
        assert!(outcome_of(&status, None).unwrap_err().message.contains("it is joining"));
    }
}
