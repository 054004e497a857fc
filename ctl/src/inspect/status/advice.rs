//! Derives recommended actions from a cluster's status.

use api::etcdserverpb::AlarmType;
use client::details::MIGRATION_ADVICE;
use client::printable::escape;
use client::usage;
use health::{
    ClusterSize, Expiry, Facts, Finding, Impairment, Progress, Quorum, QuotaUsage, Validity,
    quorum_size,
};
use json_types::phrases::OPERATOR_NEEDED;

use super::liveness::Liveness;
use super::poller::{ClusterStatus, KeyUsage, MemberStatus};
use super::reported;
use crate::output::size;

/// One line per recommended action, most urgent first; empty for a healthy cluster.
pub fn advise(cluster: &ClusterStatus, now_s: i64) -> Vec<String> {
    let findings = health::findings(facts(cluster, now_s));
    let further = reported::further_lines(cluster, &findings);
    let mut advice: Vec<_> =
        findings.into_iter().flat_map(|finding| lines(finding, cluster)).collect();
    advice.extend(further);
    advice.extend(cluster.members.iter().filter_map(|seen| out_of_reach(seen, cluster)));
    if cluster.details().any(|details| details.is_migrating) {
        advice.push(MIGRATION_ADVICE.to_owned());
    }
    advice.extend(different_sizes(cluster));
    advice.extend(releases(cluster));
    advice
}

/// The facts for the health rules, with members given by ID.
fn facts(cluster: &ClusterStatus, now_s: i64) -> Facts<u64> {
    let mut facts = Facts { quorum: quorum(cluster), now_s, ..Facts::default() };
    facts.cluster_ids = cluster.cluster_ids().into_iter().map(|(_, id)| id).collect();
    facts.is_history_shortened =
        cluster.members.iter().any(MemberStatus::reports_shortened_history);
    facts.impaired_voters = reported::impaired_voters(cluster);
    // The leader's size is the one that takes effect.
    let desired = cluster.leader().and_then(MemberStatus::desired_size);
    let desired = desired.or_else(|| cluster.members.iter().find_map(MemberStatus::desired_size));
    facts.size = desired.map(|desired| ClusterSize { voters: voters(cluster).count(), desired });
    for alarm in &cluster.alarms {
        match alarm.alarm() {
            AlarmType::Nospace => facts.no_space.push(alarm.member_id),
            _ => facts.corrupt.push(Some(alarm.member_id).filter(|id| *id != 0)),
        }
    }
    for seen in &cluster.members {
        let (id, is_learner) = (seen.member.id, seen.member.is_learner);
        let placement = cluster.placement(seen);
        facts.replicas.extend(placement.is_replica.then_some(id));
        if !is_learner {
            facts.voter_zones.push(Some(placement.zone).filter(|zone| health::is_zone_name(zone)));
        }
        let Some(status) = seen.answer() else {
            if Liveness::of(seen, cluster) != Liveness::Down {
                continue;
            }
            if is_learner {
                facts.unreachable_learners.push(id);
            } else if !is_impaired(seen, cluster) {
                facts.unreachable_voters.push(id);
            }
            continue;
        };
        let waits = status.errors.iter().filter_map(|error| error.strip_prefix(OPERATOR_NEEDED));
        facts.remote_conditions.extend(waits.map(|wait| (id, wait.to_owned())));
        let entries_behind = cluster.applied().saturating_sub(status.raft_applied_index);
        facts.progress.push((id, Progress { entries_behind, is_learner }));
        // etcd reports a negative quota if there is none.
        let [in_use_bytes, quota_bytes] =
            [status.db_size_in_use, status.db_size_quota].map(|it| u64::try_from(it).unwrap_or(0));
        facts.quotas.push((id, QuotaUsage { in_use_bytes, quota_bytes }));
        if let Some(not_after_s) = seen.certificate_end_s {
            facts.certificates.push((id, Validity { not_before_s: None, not_after_s }));
        }
    }
    facts
}

fn quorum(cluster: &ClusterStatus) -> Quorum {
    if reported::are_writes_stalled(cluster) {
        return Quorum::Stalled;
    }
    if running_voters(cluster) < quorum_size(voters(cluster).count()) && !cluster.has_hidden_quorum
    {
        return Quorum::Lost;
    }
    if cluster.leader().is_some() { Quorum::Available } else { Quorum::Leaderless }
}

fn running_voters(cluster: &ClusterStatus) -> usize {
    voters(cluster).filter(|seen| is_running(seen, cluster)).count()
}

fn is_running(seen: &MemberStatus, cluster: &ClusterStatus) -> bool {
    match Liveness::of(seen, cluster) {
        Liveness::Responding | Liveness::SeenByPeer => true,
        Liveness::Unknown | Liveness::Down => is_impaired(seen, cluster),
    }
}

/// An impaired member may time out or reject a new auth token, but its peers have heard from it.
fn is_impaired(seen: &MemberStatus, cluster: &ClusterStatus) -> bool {
    reported::impaired_voters(cluster).iter().any(|(id, _)| *id == seen.member.id)
}

fn voters(cluster: &ClusterStatus) -> impl Iterator<Item = &MemberStatus> {
    cluster.members.iter().filter(|seen| !seen.member.is_learner)
}

/// The advice for one finding: a line for each member that it concerns.
fn lines(finding: Finding<u64>, cluster: &ClusterStatus) -> Vec<String> {
    let member = |id: u64| cluster.members.iter().find(|seen| seen.member.id == id);
    let name = |id: u64| member(id).map_or_else(|| format!("{id:x}"), MemberStatus::name);
    // Membership changes, compaction and clearing an alarm all go through the raft log.
    let can_commit = quorum(cluster) == Quorum::Available;
    let when = if can_commit { "" } else { "once there is a leader, " };
    match finding {
        Finding::Limit(id, counts) => vec![counts.advice(&name(id))],
        Finding::NoJoinProof(id) => vec![health::join_proof_advice(&name(id))],
        Finding::OpenPort(id, ports) => vec![ports.advice(&name(id))],
        Finding::NoBackup(missing) => vec![missing.advice().to_owned()],
        Finding::CriticalZone(zone) => vec![zone.advice()],
        Finding::NoQuorum(_) => vec![no_quorum(cluster)],
        Finding::DifferentClusters(ids) => vec![different_clusters(&ids, cluster)],
        Finding::WrongSize(size) => vec![wrong_size(size, when)],
        Finding::NoLeader => {
            vec!["no leader: check that the members reach one another's peer URLs".to_owned()]
        }
        Finding::WritesStalled => vec![
            "writes do not commit, although a quorum is reachable and reads may work: check the members' disks \
             and the network between them"
                .to_owned(),
        ],
        Finding::ClusterCorrupt => vec![format!(
            "data corruption: no majority of the members has the same data: save a copy of each member's data; \
             {when}remove all but the correct member and run alarm disarm"
        )],
        Finding::Corrupt(ids) => ids.into_iter().map(|id| corruption(&name(id), when)).collect(),
        Finding::NoSpace { alarms, quotas } => {
            let alarms = alarms.into_iter().map(|id| no_space(&name(id), when, cluster));
            alarms.chain(quotas.into_iter().map(|(id, usage)| quota(&name(id), usage))).collect()
        }
        Finding::UnreachableVoters(ids) | Finding::UnreachableLearners(ids) => {
            ids.into_iter().filter_map(|id| absence(member(id)?, cluster, can_commit)).collect()
        }
        Finding::RemoteCondition(id, line) => vec![format!("{}: {line}", name(id))],
        Finding::ImpairedVoter(id, impairment) | Finding::ImpairedLearner(id, impairment) => {
            let fact = impairment_text(impairment, member(id), cluster);
            vec![format!("{} {fact}: {}", name(id), impairment.remedy())]
        }
        Finding::BackupShortage(id, shortage) => vec![shortage.advice(&name(id))],
        Finding::HistoryShortened => vec![history_shortened(cluster)],
        Finding::QuotaLow(id, usage) => vec![quota(&name(id), usage)],
        Finding::MemoryLow(id, index) => vec![index.advice(&name(id))],
        Finding::Certificate { member, expiry: Expiry::Expired, .. } => {
            vec![format!("a certificate of {} has expired: replace it", name(member))]
        }
        Finding::Certificate { member, expiry: Expiry::Soon { left_s }, .. } => {
            let left = duration::span(left_s);
            vec![format!("a certificate of {} expires in {left}: renew it", name(member))]
        }
        Finding::Promotable(id) => {
            vec![format!("{} is a learner that has caught up: run member promote {id:x}", name(id))]
        }
        Finding::LocalCondition(line) => vec![line],
    }
}

fn no_quorum(cluster: &ClusterStatus) -> String {
    let (running, voters) = (running_voters(cluster), voters(cluster).count());
    let fact = format!("no quorum: {running} of {voters} voters reachable");
    if cluster.members.iter().any(|seen| seen.other_cluster.is_some()) {
        return format!("{fact} in this cluster; resolve the different cluster IDs first");
    }
    let remedy = "start the others, or if they are permanently lost, see quorate recover --help";
    if cluster.is_forwarded() {
        return format!(
            "{fact} through these endpoints, which may be cut off from a working quorum: check the other members \
             on their hosts first; then {remedy}"
        );
    }
    format!("{fact}; {remedy}")
}

/// The advice for a member that does not respond at its client URL, and is not known to be down.
fn out_of_reach(seen: &MemberStatus, cluster: &ClusterStatus) -> Option<String> {
    if is_impaired(seen, cluster) || cluster.placement(seen).is_tiebreaker {
        return None;
    }
    let (name, liveness) = (seen.name(), Liveness::of(seen, cluster));
    let why = match &seen.status {
        Some(Err(why)) => format!(" ({why})"),
        _ => String::new(),
    };
    if liveness == Liveness::Unknown {
        return Some(format!(
            "cannot tell from here whether {name} runs: add an endpoint that leads to it, or check on its host{why}"
        ));
    }
    // Through a tunnel, no client URL is expected to work.
    if cluster.is_forwarded() {
        return None;
    }
    if liveness == Liveness::SeenByPeer || seen.is_forwarded {
        return Some(format!(
            "{name} runs, but its client URL fails from here: check the network, its certificate and \
             --advertise-client-urls{why}"
        ));
    }
    None
}

fn impairment_text(
    impairment: Impairment,
    seen: Option<&MemberStatus>,
    cluster: &ClusterStatus,
) -> String {
    let applied = seen.and_then(MemberStatus::answer).map(|status| status.raft_applied_index);
    match (impairment, applied.map(|applied| cluster.applied().saturating_sub(applied))) {
        (Impairment::Lagging, Some(behind @ 2..)) => format!("is {behind} entries behind"),
        _ => impairment.predicate().to_owned(),
    }
}

fn different_clusters(ids: &[u64], cluster: &ClusterStatus) -> String {
    let reported = cluster.cluster_ids();
    let group = |id: &u64| {
        let names = reported.iter().filter(|(_, of)| of == id).map(|(name, _)| &**name);
        format!("{id:x}: {}", names.collect::<Vec<_>>().join(", "))
    };
    format!(
        "members report different cluster IDs ({}), so they are separate clusters: check the endpoints and client \
         URLs; then restore all members from the same backup, or keep one cluster and add the other members to it \
         with empty data directories",
        ids.iter().map(group).collect::<Vec<_>>().join("; ")
    )
}

fn wrong_size(ClusterSize { voters, desired }: ClusterSize, when: &str) -> String {
    if voters < desired {
        format!(
            "the cluster has {voters} of {desired} desired voters: {when}start or add the missing members, or lower \
             --cluster-size"
        )
    } else {
        format!(
            "the cluster has {voters} voters, more than the desired {desired}: {when}run member remove for the \
             extra members, or raise --cluster-size"
        )
    }
}

fn different_sizes(cluster: &ClusterStatus) -> Option<String> {
    let sizes = cluster.desired_sizes();
    sizes.windows(2).any(|pair| pair[0].1 != pair[1].1).then(|| {
        let named: Vec<_> = sizes.iter().map(|(name, size)| format!("{name}: {size}")).collect();
        format!(
            "members have different desired sizes ({}): set the same --cluster-size on all",
            named.join(", ")
        )
    })
}

fn corruption(name: &str, when: &str) -> String {
    format!(
        "data corruption: {name} differs from the other members: save a copy of its data; {when}remove the \
         member and add it again with an empty data directory"
    )
}

fn no_space(name: &str, when: &str, cluster: &ClusterStatus) -> String {
    let largest = cluster.usage.as_ref().and_then(largest_prefixes).unwrap_or_default();
    format!(
        "{name} is out of space: {when}delete keys and compact (on etcd, also: defrag, alarm disarm){largest}"
    )
}

fn quota(name: &str, usage: QuotaUsage) -> String {
    let (used, quota) = (size(usage.in_use_bytes), size(usage.quota_bytes));
    format!("{name} uses {used} of its {quota} quota: compact, or raise --quota-backend-bytes")
}

fn history_shortened(cluster: &ClusterStatus) -> String {
    let cause = cluster.usage.as_ref().and_then(|KeyUsage { v3, .. }| {
        let (prefix, bytes) = v3.most_history()?;
        let which = if v3.is_partial { " that this user may read" } else { "" };
        Some(format!("; most history{which} is under {} ({})", escape(prefix), size(bytes)))
    });
    format!(
        "history is shorter than configured, because it would fill the quota, so slow watchers and backups can \
         miss revisions{}: rewrite keys less often, or raise --quota-backend-bytes",
        cause.unwrap_or_default()
    )
}

/// The end of the advice for a NOSPACE alarm; `None` if the user may read no key.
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

fn absence(seen: &MemberStatus, cluster: &ClusterStatus, can_remove: bool) -> Option<String> {
    let (name, id) = (seen.name(), seen.member.id);
    let removal = if can_remove { format!(", or run member remove {id:x}") } else { String::new() };
    match &seen.status {
        Some(Ok(_)) => None,
        _ if seen.other_cluster.is_some() => None,
        None if cluster.placement(seen).is_tiebreaker => {
            Some(format!("{name} is unreachable: start it{removal}"))
        }
        None => Some(format!("{name} has never started: start it{removal}")),
        Some(Err(why)) => Some(format!("{name} is unreachable: start it{removal} ({why})")),
    }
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
    use client::CallError;
    use client::details::{Details, ReportedFinding};
    use health::FindingKind;

    use super::*;
    use crate::inspect::status::poller::PollError;

    fn timeout_after(last_error: &str) -> PollError {
        PollError::Call(CallError::Late(last_error.into()))
    }

    fn seen(id: u64, status: Option<Result<StatusResponse, PollError>>) -> MemberStatus {
        let member = Member { id, name: format!("m{id}"), ..Member::default() };
        MemberStatus { member, status, ..MemberStatus::default() }
    }

    fn well(applied: u64) -> Option<Result<StatusResponse, PollError>> {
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

    /// Three members, of which each that responds reports `findings` as kind and member ID.
    fn reporting(
        findings: &[(&str, u64)],
        third: Option<Result<StatusResponse, PollError>>,
    ) -> ClusterStatus {
        let finding = |(kind, member): &(&str, u64)| ReportedFinding {
            kind: (*kind).to_owned(),
            member: *member,
            message: format!("the text for {kind}"),
        };
        let mut members = vec![seen(1, well(9)), seen(2, well(9)), seen(3, third)];
        for seen in members.iter_mut().filter(|seen| seen.answer().is_some()) {
            seen.findings = Some(Ok(findings.iter().map(finding).collect()));
        }
        ClusterStatus { members, ..ClusterStatus::default() }
    }

    #[test]
    fn every_kind_of_finding_is_shown_once() {
        for kind in FindingKind::ALL.iter().copied() {
            let subject = health::findings(Facts::example(kind, 3))[0].members().first().copied();
            let mut cluster = reporting(&[(kind.as_str(), subject.unwrap_or(0))], well(9));
            let expected = match kind {
                // The client judges these three from its own view.
                FindingKind::NoQuorum => {
                    cluster.members.truncate(2);
                    cluster.members[1] = seen(2, None);
                    "no quorum".to_owned()
                }
                FindingKind::WrongSize => {
                    cluster.members[0].details =
                        Some(Details { desired_size: 5, ..Details::default() });
                    "the cluster has 3 of 5".to_owned()
                }
                FindingKind::Promotable => {
                    cluster.members[2].member.is_learner = true;
                    "m3 is a learner that has caught up".to_owned()
                }
                FindingKind::WritesStalled => "writes do not commit".to_owned(),
                FindingKind::HistoryShortened => "history is shorter".to_owned(),
                _ => match Impairment::of(kind) {
                    Some(impairment) => format!("m3 {}", impairment.predicate()),
                    None => format!("m1 reports: the text for {}", kind.as_str()),
                },
            };
            let advice = advise(&cluster, 0);
            let count = advice.iter().filter(|line| line.starts_with(&expected)).count();
            assert_eq!(count, 1, "{kind:?}: {advice:?}");
        }
        let later = reporting(&[("of_a_later_release", 0)], well(9));
        assert_eq!(advise(&later, 0), ["m1 reports: the text for of_a_later_release"]);
    }

    #[test]
    fn impaired_member_that_does_not_respond_is_named_by_its_peers() {
        let refused = || Some(Err(timeout_after("invalid auth token")));
        let advice = advise(&reporting(&[("disk_full", 3)], refused()), 0);
        assert_eq!(
            advice,
            ["m3 cannot write, because its disk is full: free disk space or enlarge the disk"]
        );

        let stalled = [("writes_stalled", 0), ("log_stalled", 2), ("log_stalled", 3)];
        let mut cluster = reporting(&stalled, refused());
        cluster.members[1] = seen(2, refused());
        let advice = advise(&cluster, 0);
        assert!(advice.len() == 3 && advice[0].starts_with("writes do not commit"), "{advice:?}");
        assert!(!advice.concat().contains("recover"), "{advice:?}");
    }

    #[test]
    fn problem_that_the_client_sees_too_is_not_repeated() {
        let cluster = reporting(&[("unreachable_voter", 3)], Some(Err(timeout_after("refused"))));
        assert_eq!(
            advise(&cluster, 0),
            ["m3 is unreachable: start it, or run member remove 3 (refused)"]
        );
    }

    #[test]
    fn member_that_is_cut_off_is_believed_only_about_itself() {
        let own_view = [("no_quorum", 0), ("unreachable_voter", 1), ("shedding", 3)];
        let mut cluster = reporting(&own_view, Some(Ok(StatusResponse::default())));
        cluster.members[..2].iter_mut().for_each(|seen| seen.findings = Some(Ok(Vec::new())));
        let advice = advise(&cluster, 0);
        assert!(advice.len() == 1 && advice[0].starts_with("m3 sends its clients"), "{advice:?}");
    }

    #[test]
    fn failed_health_check_is_not_nothing_to_do() {
        let mut cluster = reporting(&[], well(9));
        cluster.members[1].findings = Some(Err(timeout_after("timed out")));
        assert_eq!(
            advise(&cluster, 0),
            ["m2 did not complete its health check: see its log (timed out)"]
        );
    }

    #[test]
    fn most_urgent_advice_comes_first() {
        let away = || Some(Err(timeout_after("Connection refused")));
        let mut late = seen(3, well(1));
        late.certificate_end_s = Some(5 * 24 * 3600);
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
    fn expired_certificate_is_called_expired() {
        let mut member = seen(1, well(1));
        member.certificate_end_s = Some(-1);
        let advice =
            advise(&ClusterStatus { members: vec![member], ..ClusterStatus::default() }, 0);
        assert_eq!(advice, ["a certificate of m1 has expired: replace it"]);
    }

    #[test]
    fn membership_changes_are_advised_only_with_a_quorum() {
        let advice = |second| {
            let mut learner = seen(4, well(9));
            learner.member.is_learner = true;
            let members = vec![seen(1, well(9)), seen(2, second), seen(3, None), learner];
            advise(&ClusterStatus { members, ..ClusterStatus::default() }, 0).concat()
        };
        for (second, has_quorum) in [(well(9), true), (Some(Err(timeout_after("refused"))), false)]
        {
            let text = advice(second);
            assert_eq!(text.contains("member remove"), has_quorum, "{text}");
            assert_eq!(text.contains("member promote"), has_quorum, "{text}");
            assert_eq!(text.contains("quorate recover"), !has_quorum, "{text}");
        }
    }

    #[test]
    fn voters_are_compared_with_the_desired_size() {
        let advice = |sizes: &[u32]| {
            let member = |(id, desired_size): (u64, &u32)| MemberStatus {
                details: Some(Details { desired_size: *desired_size, ..Details::default() }),
                ..seen(id, well(9))
            };
            let members = (1..).zip(sizes).map(member).collect();
            advise(&ClusterStatus { members, ..ClusterStatus::default() }, 0).concat()
        };
        for (sizes, expected) in [
            (&[3][..], "the cluster has 1 of 3 desired voters"),
            (&[0, 3], "the cluster has 2 of 3 desired voters"),
            (&[3; 4], "the cluster has 4 voters, more than the desired 3"),
            (&[3, 3, 5], "members have different desired sizes (m1: 3, m2: 3, m3: 5)"),
        ] {
            assert!(advice(sizes).starts_with(expected), "{}", advice(sizes));
        }
        assert_eq!([advice(&[3, 0, 3]), advice(&[0, 0])], ["", ""]);
    }

    #[test]
    fn members_of_other_clusters_are_named_and_not_counted() {
        let other = |id, cluster| MemberStatus {
            other_cluster: Some(cluster),
            ..seen(id, Some(Err(PollError::OtherCluster)))
        };
        let members = vec![seen(1, well(9)), other(2, 0xb), other(3, 0xc)];
        let advice =
            advise(&ClusterStatus { cluster: 0xa, members, ..ClusterStatus::default() }, 0);
        assert_eq!(advice.len(), 2, "{advice:?}");
        assert!(advice[0].starts_with("no quorum: 1 of 3 voters reachable in this cluster"));
        assert!(advice[1].contains("different cluster IDs (a: m1; b: m2; c: m3)"), "{advice:?}");
    }

    /// Three members, of which the client reaches only the first, through a tunnel.
    fn tunnelled(findings: &[(&str, u64)]) -> ClusterStatus {
        let silent = || Some(Err(timeout_after("timed out")));
        let mut cluster = reporting(findings, silent());
        cluster.members[1] = seen(2, silent());
        cluster.members[0].is_forwarded = true;
        cluster.members[0].details = Some(Details::default());
        cluster
    }

    #[test]
    fn member_behind_a_tunnel_is_believed_about_its_peers() {
        assert_eq!(advise(&tunnelled(&[]), 0), Vec::<String>::new());
        let advice = advise(&tunnelled(&[("unreachable_voter", 3)]), 0);
        assert!(advice.len() == 1 && advice[0].starts_with("m3 is unreachable"), "{advice:?}");
        let alone = tunnelled(&[("unreachable_voter", 2), ("unreachable_voter", 3)]);
        assert!(advise(&alone, 0)[0].starts_with("no quorum: 1 of 3 voters reachable through"));
    }

    #[test]
    fn etcd_proves_a_quorum_but_not_that_each_member_runs() {
        let mut cluster = ClusterStatus { has_hidden_quorum: true, ..tunnelled(&[]) };
        (cluster.members[0].details, cluster.members[0].findings) = (None, None);
        let advice = advise(&cluster, 0);
        assert_eq!(advice.len(), 2, "{advice:?}");
        assert!(advice.iter().all(|line| line.starts_with("cannot tell from here")), "{advice:?}");
    }

    #[test]
    fn firewall_before_some_client_urls_is_no_quorum_loss() {
        let mut cluster = tunnelled(&[]);
        cluster.members[0].is_forwarded = false;
        let advice = advise(&cluster, 0);
        assert_eq!(advice.len(), 2, "{advice:?}");
        assert!(advice.iter().all(|line| line.contains("runs, but its client URL")), "{advice:?}");
    }
}
