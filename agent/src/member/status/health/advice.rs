//! The member's wording of each finding: the fact, the member, and the remedy.

use health::{ClusterSize, Expiry, Finding, FindingKind, QuotaUsage, Verdict};
use store::MemberId;

use super::{NamedMember, words};
use crate::member::record::largest_prefixes::PrefixSize;

/// One problem of one member, or of the whole cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// The kind of finding.
    pub kind: FindingKind,
    /// `None` for a problem of the whole cluster, and for a condition of this member.
    pub member: Option<MemberId>,
    /// One line with the remedy.
    pub message: String,
}

/// Words all `findings`, in their order. `largest_prefixes` are named if the quota is exceeded, so they must be empty
/// unless the reader may see all keys.
pub fn of(findings: &[Finding<NamedMember>], largest_prefixes: &[PrefixSize]) -> Vec<Advice> {
    let can_commit = Verdict::of(findings) != Verdict::Down;
    let mut advice = Vec::new();
    for finding in findings {
        let line = |member: Option<&NamedMember>| {
            let name = member.map_or("", |member| &member.name);
            let message = message(finding, name, can_commit, largest_prefixes);
            Advice { kind: finding.kind(), member: member.map(|member| member.id), message }
        };
        match finding.members() {
            [] => advice.push(line(None)),
            members => advice.extend(members.iter().map(|member| line(Some(member)))),
        }
    }
    advice
}

/// `name` is one of [`Finding::members`].
fn message(
    finding: &Finding<NamedMember>,
    name: &str,
    can_commit: bool,
    largest_prefixes: &[PrefixSize],
) -> String {
    // A membership change must commit.
    let removal = if can_commit { ", or remove it (quorate admin remove)" } else { "" };
    let when = if can_commit { "" } else { "once there is a quorum, " };
    match finding {
        Finding::NoQuorum(unreachable) => no_quorum(unreachable),
        Finding::NoLeader => {
            "no leader: check that the members reach one another's peer URLs".to_owned()
        }
        Finding::WritesStalled => {
            "writes do not commit, although a quorum is reachable and reads may work: check \
             the members' disks and the network between them"
                .to_owned()
        }
        Finding::DifferentClusters(_) => {
            "members belong to different clusters: see quoratectl status".to_owned()
        }
        Finding::ClusterCorrupt => format!(
            "no majority of the members has the same data (alarm CORRUPT): save a snapshot of each (quorate \
             admin snapshot); {when}remove all but the correct member and run quoratectl alarm disarm"
        ),
        Finding::Corrupt(_) => format!(
            "member {name} has inconsistent data (alarm CORRUPT): save a snapshot of it (quorate admin \
             snapshot); {when}remove it and let it rejoin"
        ),
        Finding::NoSpace { alarms, quotas } => no_space(alarms, quotas, largest_prefixes),
        Finding::UnreachableVoters(_) => format!("member {name} is unreachable: start it{removal}"),
        Finding::UnreachableLearners(_) => {
            format!("learner {name} is unreachable: start it{removal}")
        }
        Finding::ImpairedVoter(_, impairment) => {
            format!("member {name} {}: {}", impairment.predicate(), impairment.remedy())
        }
        Finding::ImpairedLearner(_, impairment) => {
            format!("learner {name} {}: {}", impairment.predicate(), impairment.remedy())
        }
        Finding::LocalCondition(line) => line.clone(),
        Finding::RemoteCondition(_, line) => format!("member {name}: {line}"),
        Finding::BackupShortage(_, shortage) => shortage.advice(name),
        Finding::MemoryLow(_, index) => index.advice(&format!("member {name}")),
        Finding::Limit(_, counts) => counts.advice(name),
        Finding::NoJoinProof(_) => health::join_proof_advice(name),
        Finding::OpenPort(_, ports) => ports.advice(name),
        Finding::NoBackup(missing) => missing.advice().to_owned(),
        Finding::CriticalZone(zone) => zone.advice(),
        Finding::WrongSize(size) => wrong_size(*size),
        Finding::QuotaLow(_, usage) => format!(
            "database is at {}% of its quota: delete keys and compact, or raise --quota-backend-bytes",
            usage.percent()
        ),
        Finding::HistoryShortened => history_shortened(None),
        Finding::Certificate { not_after_s, expiry: Expiry::Expired, .. } => {
            format!(
                "a certificate of member {name} expired on {}: replace it",
                words::day(*not_after_s)
            )
        }
        Finding::Certificate { expiry: Expiry::Soon { left_s }, .. } => {
            format!("a certificate of member {name} expires in {}: renew it", words::span(*left_s))
        }
        Finding::Promotable(member) => format!(
            "learner {name} has caught up: unless it joins by itself, run quoratectl member promote {:x}",
            member.id.0
        ),
    }
}

/// The line for [`Finding::HistoryShortened`]. `most_history` must be `None` unless the reader may see all keys.
pub fn history_shortened(most_history: Option<&PrefixSize>) -> String {
    let cause = most_history.map(|prefix| format!("; most history is under {prefix}"));
    format!(
        "history is shorter than configured, because it would fill the quota, so slow watchers and backups can \
         miss revisions{}: rewrite keys less often, or raise --quota-backend-bytes",
        cause.unwrap_or_default()
    )
}

fn no_quorum(unreachable: &[NamedMember]) -> String {
    let first = if unreachable.is_empty() {
        "wait for an election, or start members that are down"
    } else {
        "start the members that are down"
    };
    format!("no quorum: {first}; if they are permanently lost, see quorate recover --help")
}

fn wrong_size(ClusterSize { voters, desired }: ClusterSize) -> String {
    if voters < desired {
        return format!(
            "the cluster has {voters} of {desired} desired voters: start or add the missing members, or lower \
             --cluster-size"
        );
    }
    format!(
        "the cluster has {voters} voters, more than the desired {desired}: remove the extra members \
         (quorate admin remove), or raise --cluster-size"
    )
}

fn no_space(
    alarms: &[NamedMember],
    quotas: &[(NamedMember, QuotaUsage)],
    largest_prefixes: &[PrefixSize],
) -> String {
    let mut remedy = "delete keys and compact, or raise --quota-backend-bytes".to_owned();
    if !largest_prefixes.is_empty() {
        let named: Vec<_> = largest_prefixes.iter().map(ToString::to_string).collect();
        remedy +=
            &format!("; the largest prefixes are {}; see quorate admin usage", named.join(", "));
    }
    let cause = match (alarms, quotas) {
        ([], [(_, QuotaUsage { in_use_bytes, quota_bytes }), ..]) => {
            format!("the database uses {in_use_bytes} of {quota_bytes} bytes of its quota")
        }
        _ => {
            let names: Vec<_> = alarms.iter().map(ToString::to_string).collect();
            format!("database quota exceeded on {} (alarm NOSPACE)", names.join(", "))
        }
    };
    format!("writes are refused, {cause}: {remedy}")
}

#[cfg(test)]
mod tests {
    use health::{Facts, Impairment, Quorum};

    use super::*;

    fn named(id: u64, name: &str) -> NamedMember {
        NamedMember { id: MemberId(id), name: name.to_owned() }
    }

    fn messages(facts: Facts<NamedMember>) -> Vec<String> {
        of(&health::findings(facts), &[]).into_iter().map(|advice| advice.message).collect()
    }

    /// The admin socket and the Status RPC pass these lines on unchanged.
    #[test]
    fn every_kind_of_finding_has_one_line_with_its_subject_and_remedy() {
        for kind in FindingKind::ALL.iter().copied() {
            let (subject, remedy) = match kind {
                FindingKind::NoQuorum => ("no quorum", "start"),
                FindingKind::NoLeader => ("no leader", "peer URLs"),
                FindingKind::WritesStalled => ("writes do not commit", "disks"),
                FindingKind::DifferentClusters => ("different clusters", "quoratectl status"),
                FindingKind::ClusterCorrupt => ("no majority", "alarm disarm"),
                FindingKind::Corrupt => ("member b", "save a snapshot"),
                FindingKind::NoSpace => ("on b", "compact"),
                FindingKind::UnreachableVoter => ("member b", "start it"),
                FindingKind::LogStalled => ("member b has a stalled raft log", "repair"),
                FindingKind::DatabaseStalled => ("member b has a stalled database", "repair"),
                FindingKind::DiskFull => ("member b cannot write", "free disk space"),
                FindingKind::Lagging => ("member b lags", "check"),
                FindingKind::Shedding => ("member b sends its clients", "again"),
                FindingKind::UnknownImpairment => ("member b", "log"),
                FindingKind::LocalCondition => ("copy", "stop"),
                FindingKind::WrongSize => ("3 of 5", "--cluster-size"),
                FindingKind::UnreachableLearner => ("learner b", "start it"),
                FindingKind::ImpairedLearner => ("learner b", "free disk space"),
                FindingKind::RemoteCondition => ("member b", "stop the copy"),
                FindingKind::QuotaLow => ("90%", "compact"),
                FindingKind::HistoryShortened => ("history is shorter", "--quota-backend-bytes"),
                FindingKind::BackupsStopped => ("member b have stopped", "add space"),
                FindingKind::BackupRetention => ("member b have a shortened", "add space"),
                FindingKind::MemoryLow => ("member b may run out of memory", "raise"),
                FindingKind::Certificate => ("member b", "replace it"),
                FindingKind::Limit => ("member b", "quoratectl limit list"),
                FindingKind::CriticalZone => ("zone east has 2 of 3", "three zones"),
                FindingKind::Promotable => ("learner b", "member promote 2"),
                FindingKind::NoJoinProof => ("member b", "--join-password-file"),
                FindingKind::OpenPort => ("ports of member b", "enable authentication"),
                FindingKind::NoBackup => ("no backup", "backup run"),
            };
            let advice = of(&health::findings(Facts::example(kind, named(2, "b"))), &[]);
            let [Advice { kind: told, message, .. }] = &advice[..] else { panic!("{advice:?}") };
            assert_eq!(*told, kind);
            assert!(message.contains(subject) && message.contains(remedy), "{message}");
        }
    }

    #[test]
    fn exceeded_quota_is_named_before_the_alarm() {
        let quotas = vec![(named(1, "a"), QuotaUsage { in_use_bytes: 1000, quota_bytes: 1000 })];
        let lines = messages(Facts { quotas, ..Facts::default() });
        assert!(lines.len() == 1 && lines[0].contains("1000 of 1000 bytes"), "{lines:?}");
    }

    #[test]
    fn quorum_loss_is_reported_first_followed_by_unreachable_members() {
        let unreachable_voters = vec![named(2, "b"), named(3, "c")];
        let lines =
            messages(Facts { quorum: Quorum::Lost, unreachable_voters, ..Facts::default() });
        assert_eq!(lines.len(), 3, "{lines:?}");
        assert!(lines[0].contains("quorate recover"), "{lines:?}");
        assert!(!lines.concat().contains("remove"), "a removal needs a quorum: {lines:?}");
    }

    #[test]
    fn stalled_writes_never_lead_to_a_recovery_or_removal() {
        let lines = messages(Facts {
            quorum: Quorum::Stalled,
            unreachable_voters: vec![named(2, "b")],
            impaired_voters: vec![(named(3, "c"), Impairment::LogStalled)],
            ..Facts::default()
        });
        assert_eq!(lines.len(), 3, "{lines:?}");
        assert!(
            !lines.concat().contains("recover") && !lines.concat().contains("remove"),
            "{lines:?}"
        );
    }
}
