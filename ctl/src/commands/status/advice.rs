//! Derives recommended actions from a cluster's status.

use api::etcdserverpb::AlarmType;
use client::details::MIGRATION_ADVICE;
use client::printable::escape;
use client::usage;

use super::poller::{ClusterStatus, KeyUsage, MemberStatus};
use crate::output::size;

/// How many raft entries a member may lag. etcd rejects writes when its applied index is this far behind its commit
/// index.
const BEHIND_MAX: u64 = 5_000;

/// The fraction of its quota above which a member's database size is reported.
const QUOTA_WARNING_RATIO: f64 = 0.8;

/// Starts each entry of a status's `errors` that describes a condition with its remedy.
const OPERATOR_NEEDED: &str = "operator needed: ";

const DAY_S: i64 = 24 * 3600;

/// Renewal is advised this many days before a certificate expires.
const RENEW_DAYS: i64 = 30;

/// One line per recommended action, most urgent first; empty for a healthy cluster.
pub fn advise(facts: &ClusterStatus, now_s: i64) -> Vec<String> {
    let mut advice = Vec::new();
    let voters = facts.members.iter().filter(|seen| !seen.member.is_learner);
    let answering = voters.clone().filter(|seen| seen.answer().is_some()).count();
    let voters = voters.count();
    let has_quorum = answering > voters / 2;
    if !has_quorum {
        advice.push(format!(
            "no quorum: {answering} of {voters} voters reachable; start the others, or if they are \
             permanently lost, see quorate recover --help"
        ));
    } else if facts.leader().is_none() {
        advice.push("no leader: check that the members reach one another's peer URLs".to_owned());
    }
    // Membership changes, compaction and clearing an alarm all go through the raft log.
    let can_commit = has_quorum && facts.leader().is_some();
    let when = if can_commit { "" } else { "once there is a leader, " };
    let largest = facts.usage.as_ref().and_then(largest_prefixes).unwrap_or_default();
    advice.extend(facts.alarms.iter().map(|alarm| {
        let of = facts.members.iter().find(|seen| seen.member.id == alarm.member_id);
        let of = of.map_or_else(|| format!("{:x}", alarm.member_id), MemberStatus::name);
        match alarm.alarm() {
            AlarmType::Nospace => {
                format!("{of} is out of space: {when}delete keys and compact (on etcd, also: defrag, alarm disarm){largest}")
            }
            _ => format!(
                "data corruption: {of} differs from the other members: {when}remove the member and add it \
                 again with an empty data directory"
            ),
        }
    }));
    advice.extend(facts.members.iter().filter_map(|seen| absence(seen, can_commit)));
    for seen in &facts.members {
        advice.extend(condition(seen, facts, now_s));
        advice.extend(promotion(seen, facts).filter(|_| can_commit));
    }
    advice.extend(facts.details().any(|it| it.is_migrating).then(|| MIGRATION_ADVICE.to_owned()));
    advice.extend(facts.last_backup().and_then(|last| last.advice()).map(str::to_owned));
    advice.extend(releases(facts));
    advice
}

/// The end of the advice for a NOSPACE alarm; `None` if no key has a prefix.
fn largest_prefixes(KeyUsage { v3, v2 }: &KeyUsage) -> Option<String> {
    let name = |(prefix, is_v2, bytes)| {
        format!("{} ({}{})", escape(prefix), if is_v2 { "v2, " } else { "" }, size(bytes))
    };
    let named: Vec<_> = usage::largest_prefixes(v3, v2).into_iter().map(name).collect();
    let which = if v3.is_partial || v2.is_partial { " that this user may read" } else { "" };
    (!named.is_empty()).then(|| {
        format!("; the largest prefixes{which} are {}; see quoratectl usage", named.join(", "))
    })
}

fn absence(seen: &MemberStatus, can_remove: bool) -> Option<String> {
    let (name, id) = (seen.name(), seen.member.id);
    let removal = if can_remove { format!(", or run member remove {id:x}") } else { String::new() };
    match &seen.status {
        Some(Ok(_)) => None,
        None => Some(format!("{name} has never started: start it{removal}")),
        Some(Err(why)) => Some(format!("{name} is unreachable: start it{removal} ({why})")),
    }
}

/// Advice for a learner that has caught up.
fn promotion(seen: &MemberStatus, facts: &ClusterStatus) -> Option<String> {
    let behind = facts.applied().saturating_sub(seen.answer()?.raft_applied_index);
    (seen.member.is_learner && behind <= BEHIND_MAX).then(|| {
        format!(
            "{} is a learner that has caught up: run member promote {:x}",
            seen.name(),
            seen.member.id
        )
    })
}

/// Advice about the problems of a reachable member.
fn condition(seen: &MemberStatus, facts: &ClusterStatus, now_s: i64) -> Vec<String> {
    let Some(status) = seen.answer() else { return Vec::new() };
    let (name, mut advice) = (seen.name(), Vec::new());
    let waits = status.errors.iter().filter_map(|error| error.strip_prefix(OPERATOR_NEEDED));
    advice.extend(waits.map(|wait| format!("{name}: {wait}")));
    let behind = facts.applied().saturating_sub(status.raft_applied_index);
    if behind > BEHIND_MAX {
        advice.push(format!("{name} is {behind} entries behind: check its disk and network"));
    }
    let (used, quota) = (status.db_size_in_use, status.db_size_quota);
    if quota > 0 && used as f64 > quota as f64 * QUOTA_WARNING_RATIO {
        let (used, quota) = (size(used.unsigned_abs()), size(quota.unsigned_abs()));
        advice.push(format!(
            "{name} uses {used} of its {quota} quota: compact, or raise --quota-backend-bytes"
        ));
    }
    if let Some(left) = seen.certificate_end_s.map(|end| (end - now_s).div_euclid(DAY_S))
        && left < RENEW_DAYS
    {
        advice.push(format!("a certificate of {name} expires in {left} days: renew it"));
    }
    advice
}

fn releases(facts: &ClusterStatus) -> Option<String> {
    let mut versions: Vec<&str> = facts
        .members
        .iter()
        .filter_map(MemberStatus::answer)
        .map(|status| &*status.version)
        .collect();
    versions.sort_unstable();
    versions.dedup();
    (versions.len() > 1)
        .then(|| format!("members run versions {}: finish the upgrade", versions.join(" and ")))
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{AlarmMember, Member, StatusResponse};
    use client::details::{BackupReport, Details};

    use super::*;

    fn seen(id: u64, status: Option<Result<StatusResponse, String>>) -> MemberStatus {
        let member = Member { id, name: format!("m{id}"), ..Member::default() };
        MemberStatus { member, status, ..MemberStatus::default() }
    }

    fn well(applied: u64) -> Option<Result<StatusResponse, String>> {
        let (leader, raft_applied_index) = (1, applied);
        Some(Ok(StatusResponse { leader, raft_applied_index, ..StatusResponse::default() }))
    }

    #[test]
    fn healthy_cluster_gets_no_advice() {
        let facts = ClusterStatus {
            members: vec![seen(1, well(9)), seen(2, well(8))],
            ..ClusterStatus::default()
        };
        assert_eq!(advise(&facts, 0), Vec::<String>::new());
        assert_eq!(facts.leader().map(MemberStatus::name).as_deref(), Some("m1"));
    }

    #[test]
    fn a_condition_that_needs_an_operator_is_shown_with_its_member() {
        let errors = vec!["alarm:NOSPACE ".into(), "operator needed: stop the copy".into()];
        let status = StatusResponse { leader: 1, errors, ..StatusResponse::default() };
        let facts =
            ClusterStatus { members: vec![seen(1, Some(Ok(status)))], ..ClusterStatus::default() };
        assert_eq!(advise(&facts, 0), ["m1: stop the copy"]);
    }

    #[test]
    fn only_a_scheduled_backup_is_ever_late() {
        let hour_s = 3600;
        for (age_s, interval_s, is_late) in [
            (90, 60, false),
            (hour_s, 60, true),
            (25 * hour_s, 24 * hour_s, false),
            (99 * hour_s, 0, false),
        ] {
            let last_backup = Some(BackupReport { age_s, interval_s, ..BackupReport::default() });
            let details = Some(Details { last_backup, ..Details::default() });
            let members = vec![MemberStatus { details, ..seen(1, well(9)) }];
            let advice = advise(&ClusterStatus { members, ..ClusterStatus::default() }, 0);
            assert_eq!(advice.concat().contains("backup is late"), is_late, "{age_s} s");
        }
    }

    #[test]
    fn most_urgent_advice_comes_first() {
        let away = || Some(Err("Connection refused".to_owned()));
        let mut late = seen(3, well(1));
        late.certificate_end_s = Some(5 * DAY_S);
        let members = vec![seen(1, well(9_000)), seen(2, away()), late, seen(4, away())];
        let alarms = vec![AlarmMember { member_id: 1, alarm: AlarmType::Nospace.into() }];
        let advice = advise(&ClusterStatus { members, alarms, ..ClusterStatus::default() }, 0);
        let begins = [
            "no quorum: 2 of 4 voters reachable",
            "m1 is out of space",
            "m2 is unreachable",
            "m4 is unreachable",
            "m3 is 8999 entries behind",
            "a certificate of m3 expires in 5 days",
        ];
        assert_eq!(advice.len(), begins.len(), "{advice:?}");
        for (line, begin) in advice.iter().zip(begins) {
            assert!(line.starts_with(begin), "{line}");
        }
    }

    #[test]
    fn membership_changes_are_advised_only_with_a_quorum() {
        let advice = |second| {
            let mut learner = seen(4, well(9));
            learner.member.is_learner = true;
            let members = vec![seen(1, well(9)), seen(2, second), seen(3, None), learner];
            advise(&ClusterStatus { members, ..ClusterStatus::default() }, 0).concat()
        };
        for (second, has_quorum) in [(well(9), true), (Some(Err("refused".to_owned())), false)] {
            let text = advice(second);
            assert_eq!(text.contains("member remove"), has_quorum, "{text}");
            assert_eq!(text.contains("member promote"), has_quorum, "{text}");
            assert_eq!(text.contains("quorate recover"), !has_quorum, "{text}");
        }
    }
}
