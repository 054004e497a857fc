//! Cluster health as one member sees it: the facts for [`health::findings`], and advice for each finding.

use std::time::Duration;

use api::etcdserverpb::{AlarmMember, AlarmType};
use client::redact::hide_passwords;
use health::{ClusterSize, Facts, Finding, Quorum, QuotaUsage, Verdict};
use raft::MemberInfo;
use store::MemberId;

use super::Member;
use super::largest_prefixes::PrefixSize;
use super::transfers::SnapshotTransfer;

/// A member that cannot complete a linearizable read in this time is not ready.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// A member counts as alive if its last contact is this recent: several default election timeouts.
const ALIVE_MAX: Duration = Duration::from_secs(5);

/// Whether a leader is known and a linearizable read succeeds now.
pub async fn is_ready(member: &Member) -> bool {
    member.has_leader()
        && matches!(tokio::time::timeout(READ_TIMEOUT, member.node.read_index()).await, Ok(Ok(())))
}

/// Whether `member` has had recent contact with member `id`; `None` if that is not known yet.
pub fn is_alive(member: &Member, id: MemberId) -> Option<bool> {
    if id == member.node.member_id() {
        return Some(true);
    }
    member.node.last_contact(id).map(|ago| ago <= ALIVE_MAX)
}

/// A member's display name: its ID until it has published a name.
pub fn name_of(members: &[MemberInfo], id: MemberId) -> String {
    let known = members.iter().find(|member| member.id == id && !member.name.is_empty());
    known.map_or_else(|| format!("{:016x}", id.0), |member| member.name.clone())
}

/// An alarm as etcd spells it.
pub fn alarm_name(alarm: &AlarmMember) -> &'static str {
    AlarmType::try_from(alarm.alarm).map_or("UNKNOWN", |kind| kind.as_str_name())
}

/// The conditions of `member` that need an operator, one line each.
pub fn conditions(member: &Member) -> Vec<String> {
    let messages = member.node.waits().messages();
    messages.iter().map(|message| hide_passwords(message).into_owned()).collect()
}

/// The line for [`Finding::WrongSize`]; `None` for any other finding.
pub fn size_notice(finding: &Finding<String>) -> Option<String> {
    let Finding::WrongSize(ClusterSize { voters, desired }) = finding else { return None };
    Some(match voters < desired {
        true => format!(
            "the cluster has {voters} of {desired} desired voters: start or add the missing members, or lower \
             --cluster-size"
        ),
        false => format!(
            "the cluster has {voters} voters, more than the desired {desired}: remove the extra members \
             (quorate admin remove), or raise --cluster-size"
        ),
    })
}

/// Collects the view of `member`, with members given by name; `is_ready` is the result of [`is_ready`].
pub fn facts(member: &Member, is_ready: bool) -> Facts<String> {
    let mut members = member.node.members();
    members.sort_by_key(|info| info.id);
    let unreachable =
        members.iter().filter(|other| other.votes && is_alive(member, other.id) == Some(false));
    let alarms = member.store.read(|store| store.alarms());
    let raised = |kind: AlarmType| {
        alarms.iter().filter(move |alarm| alarm.alarm == kind as i32).map(|alarm| alarm.member_id)
    };
    let name = |id| name_of(&members, MemberId(id));
    let usage = member.quota.usage(member.applied.bytes_in_use());
    let mut local_conditions = conditions(member);
    let snapshots = SnapshotTransfer::all_of(member);
    local_conditions.extend(snapshots.iter().filter_map(SnapshotTransfer::advice));
    Facts {
        quorum: if is_ready { Quorum::Available } else { Quorum::Lost },
        unreachable_voters: unreachable.map(|other| name_of(&members, other.id)).collect(),
        corrupt: raised(AlarmType::Corrupt)
            .map(|id| (id != store::WHOLE_CLUSTER).then(|| name(id)))
            .collect(),
        no_space: raised(AlarmType::Nospace).map(name).collect(),
        quotas: vec![(name_of(&members, member.node.member_id()), usage)],
        local_conditions,
        size: member.size(),
        ..Facts::default()
    }
}

/// One line per problem that affects the verdict; none for a healthy cluster. `largest_prefixes` are named if the quota
/// is exceeded, so they must be empty unless the reader may see all keys.
pub fn advice(findings: &[Finding<String>], largest_prefixes: &[PrefixSize]) -> Vec<String> {
    // A membership change needs a quorum.
    let (removal, when) = match Verdict::of(findings) {
        Verdict::Down => ("", "once there is a quorum, "),
        _ => (", or remove it (quorate admin remove)", ""),
    };
    let mut advice = Vec::new();
    for finding in findings {
        match finding {
            Finding::NoQuorum(unreachable) => advice.push(quorum_advice(unreachable)),
            Finding::ClusterCorrupt => advice.push(format!(
                "no majority of the members has the same data (alarm CORRUPT): save a snapshot of each (quorate \
                 admin snapshot); {when}remove all but the correct member and run quoratectl alarm disarm"
            )),
            Finding::Corrupt(names) => advice.extend(names.iter().map(|name| {
                format!(
                    "member {name} has inconsistent data (alarm CORRUPT): save a snapshot of it (quorate admin \
                     snapshot); {when}remove it and let it rejoin"
                )
            })),
            Finding::NoSpace { alarms, quotas } => {
                advice.push(quota_advice(alarms, quotas, largest_prefixes));
            }
            Finding::UnreachableVoters(names) => advice.extend(
                names.iter().map(|name| format!("member {name} is unreachable: start it{removal}")),
            ),
            Finding::LocalCondition(line) => advice.push(line.clone()),
            // A member reports `Quorum::Lost` for a missing leader, and only the status page shows warnings.
            _ => {}
        }
    }
    advice
}

fn quorum_advice(unreachable: &[String]) -> String {
    let first = match unreachable.is_empty() {
        true => "wait for an election, or start members that are down",
        false => "start the members that are down",
    };
    format!("no quorum: {first}; if they are permanently lost, see quorate recover --help")
}

fn quota_advice(
    alarms: &[String],
    quotas: &[(String, QuotaUsage)],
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
        _ => format!("database quota exceeded on {} (alarm NOSPACE)", alarms.join(", ")),
    };
    format!("writes are refused, {cause}: {remedy}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice_for(facts: Facts<String>) -> Vec<String> {
        advice(&health::findings(facts), &[])
    }

    fn using(in_use_bytes: u64) -> Facts<String> {
        let quotas = vec![("a".to_owned(), QuotaUsage { in_use_bytes, quota_bytes: 1000 })];
        Facts { quotas, ..Facts::default() }
    }

    #[test]
    fn healthy_cluster_has_no_advice_even_near_its_quota() {
        assert_eq!(advice_for(using(999)), Vec::<String>::new());
    }

    #[test]
    fn advice_names_the_member_and_the_remedy() {
        let b = || vec!["b".to_owned()];
        for (facts, subject, remedy) in [
            (Facts { unreachable_voters: b(), ..using(7) }, "member b", "start it"),
            (Facts { corrupt: vec![b().pop()], ..using(7) }, "member b", "save a snapshot"),
            (Facts { corrupt: vec![b().pop(), None], ..using(7) }, "no majority", "alarm disarm"),
            (Facts { no_space: b(), ..using(1000) }, "on b", "compact"),
            (using(1000), "1000 of 1000 bytes", "compact"),
            (Facts { local_conditions: vec!["b: stop it".into()], ..using(7) }, "b", "stop it"),
            (Facts { quorum: Quorum::Lost, ..using(7) }, "no quorum", "start"),
        ] {
            let advice = advice_for(facts);
            assert_eq!(advice.len(), 1, "{advice:?}");
            assert!(advice[0].contains(subject) && advice[0].contains(remedy), "{advice:?}");
        }
    }

    #[test]
    fn quorum_loss_is_reported_first_followed_by_unreachable_members() {
        let unreachable_voters = vec!["b".to_owned(), "c".to_owned()];
        let advice = advice_for(Facts { quorum: Quorum::Lost, unreachable_voters, ..using(7) });
        assert_eq!(advice.len(), 3, "{advice:?}");
        assert!(advice[0].contains("quorate recover"), "{advice:?}");
        assert!(!advice.concat().contains("remove"), "a removal needs a quorum: {advice:?}");
    }
}
