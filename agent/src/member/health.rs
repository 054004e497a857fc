//! Cluster health as one member sees it: a verdict, and advice for each problem.

use std::time::Duration;

use api::etcdserverpb::{AlarmMember, AlarmType};
use raft::MemberInfo;
use serde::Serialize;
use store::MemberId;

use super::Member;
use super::largest_prefixes::PrefixSize;
use super::transfers::SnapshotTransfer;

/// A member that cannot complete a linearizable read in this time is not ready.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// A member counts as alive if its last contact is this recent: several default election timeouts.
const ALIVE_MAX: Duration = Duration::from_secs(5);

/// The health verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    /// All voters are reachable and all requests are served.
    Healthy,
    /// There is a quorum, but something needs an operator, such as a failed member or low space.
    Degraded,
    /// No quorum: writes and linearizable reads fail.
    Down,
}

/// The inputs of the health verdict. Members are given by name.
#[derive(Debug, Default)]
pub struct HealthInputs {
    /// Whether there is a quorum, according to [`is_ready`].
    pub is_ready: bool,
    /// Unreachable voters.
    pub silent: Vec<String>,
    /// Members with the alarm CORRUPT.
    pub corrupt: Vec<String>,
    /// Members with the alarm NOSPACE.
    pub full: Vec<String>,
    /// Database bytes that count towards the quota.
    pub in_use_bytes: u64,
    /// 0 for no quota.
    pub quota_bytes: u64,
    /// The prefixes to name if the quota is exceeded. Filled in only for a caller who may see all keys.
    pub largest_prefixes: Vec<PrefixSize>,
    /// The conditions of this member that need an operator.
    pub waits: Vec<String>,
    /// The snapshots that this member is sending or receiving.
    pub snapshots: Vec<SnapshotTransfer>,
}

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

impl HealthInputs {
    /// Collects the view of `member`; `is_ready` is the result of [`is_ready`].
    pub fn of(member: &Member, is_ready: bool) -> Self {
        let mut members = member.node.members();
        members.sort_by_key(|info| info.id);
        let is_silent =
            |other: &&MemberInfo| other.votes && is_alive(member, other.id) == Some(false);
        let alarms = member.store.read(|store| store.alarms());
        let raised = |kind: AlarmType| {
            let alarms = alarms.iter().filter(|alarm| alarm.alarm == kind as i32);
            alarms.map(|alarm| name_of(&members, MemberId(alarm.member_id))).collect()
        };
        Self {
            is_ready,
            silent: members
                .iter()
                .filter(is_silent)
                .map(|other| name_of(&members, other.id))
                .collect(),
            corrupt: raised(AlarmType::Corrupt),
            full: raised(AlarmType::Nospace),
            in_use_bytes: member.applied.bytes_in_use(),
            quota_bytes: member.quota.bytes(),
            largest_prefixes: Vec::new(),
            waits: member.node.waits().messages(),
            snapshots: SnapshotTransfer::all_of(member),
        }
    }

    /// Whether writes are refused because of the quota, with or without an alarm.
    pub fn is_quota_exceeded(&self) -> bool {
        !self.full.is_empty() || (self.quota_bytes > 0 && self.in_use_bytes >= self.quota_bytes)
    }
}

/// Returns the verdict and one line of advice per problem; none for a healthy cluster.
pub fn judge(view: &HealthInputs) -> (Health, Vec<String>) {
    let mut advice = Vec::new();
    if !view.is_ready {
        let first = match view.silent.is_empty() {
            true => "wait for an election, or start members that are down",
            false => "start the members that are down",
        };
        advice.push(format!(
            "no quorum: {first}; if they are permanently lost, see quorate recover --help"
        ));
    }
    // A membership change needs a quorum.
    let removal = if view.is_ready { ", or remove it (quorate admin remove)" } else { "" };
    let when = if view.is_ready { "" } else { "once there is a quorum, " };
    advice.extend(
        view.silent.iter().map(|name| format!("member {name} is unreachable: start it{removal}")),
    );
    advice.extend(view.corrupt.iter().map(|name| {
        format!(
            "member {name} has inconsistent data (alarm CORRUPT): {when}remove it and let it rejoin"
        )
    }));
    advice.extend(quota_advice(view));
    advice.extend(view.waits.iter().cloned());
    advice.extend(view.snapshots.iter().filter_map(SnapshotTransfer::advice));
    let health = match (view.is_ready, advice.is_empty()) {
        (false, _) => Health::Down,
        (true, false) => Health::Degraded,
        (true, true) => Health::Healthy,
    };
    (health, advice)
}

fn quota_advice(view: &HealthInputs) -> Option<String> {
    let mut remedy = "delete keys and compact, or raise --quota-backend-bytes".to_owned();
    if !view.largest_prefixes.is_empty() {
        let named: Vec<_> = view.largest_prefixes.iter().map(ToString::to_string).collect();
        remedy +=
            &format!("; the largest prefixes are {}; see quorate admin usage", named.join(", "));
    }
    if !view.full.is_empty() {
        let names = view.full.join(", ");
        return Some(format!(
            "writes are refused, database quota exceeded on {names} (alarm NOSPACE): {remedy}"
        ));
    }
    let (in_use, quota) = (view.in_use_bytes, view.quota_bytes);
    view.is_quota_exceeded().then(|| {
        format!(
            "writes are refused, the database uses {in_use} of {quota} bytes of its quota: {remedy}"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn view() -> HealthInputs {
        HealthInputs {
            is_ready: true,
            in_use_bytes: 7,
            quota_bytes: 1000,
            ..HealthInputs::default()
        }
    }

    #[test]
    fn healthy_cluster_has_no_advice() {
        assert_eq!(judge(&view()), (Health::Healthy, vec![]));
        assert_eq!(judge(&HealthInputs { quota_bytes: 0, ..view() }).0, Health::Healthy);
    }

    #[test]
    fn advice_names_the_member_and_the_remedy() {
        let gone = || vec!["b".to_owned()];
        for (view, health, who, remedy) in [
            (HealthInputs { silent: gone(), ..view() }, Health::Degraded, "member b", "start it"),
            (HealthInputs { corrupt: gone(), ..view() }, Health::Degraded, "member b", "rejoin"),
            (HealthInputs { full: gone(), ..view() }, Health::Degraded, "on b", "compact"),
            (
                HealthInputs { quota_bytes: 7, ..view() },
                Health::Degraded,
                "7 of 7 bytes",
                "compact",
            ),
            (
                HealthInputs { waits: vec!["b: stop it".into()], ..view() },
                Health::Degraded,
                "b",
                "stop it",
            ),
            (HealthInputs { is_ready: false, ..view() }, Health::Down, "no quorum", "start"),
        ] {
            let (word, advice) = judge(&view);
            assert_eq!((word, advice.len()), (health, 1), "{advice:?}");
            assert!(advice[0].contains(who) && advice[0].contains(remedy), "{advice:?}");
        }
    }

    #[test]
    fn quorum_loss_is_reported_first_followed_by_unreachable_members() {
        let silent = vec!["b".to_owned(), "c".to_owned()];
        let (word, advice) = judge(&HealthInputs { is_ready: false, silent, ..view() });
        assert_eq!((word, advice.len()), (Health::Down, 3), "{advice:?}");
        assert!(advice[0].contains("quorate recover"), "{advice:?}");
        assert!(!advice.concat().contains("remove"), "a removal needs a quorum: {advice:?}");
    }
}
