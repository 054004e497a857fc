//! What `juju status` shows.

use std::collections::BTreeMap;
use std::path::Path;

use health::Verdict;
use juju::{Status, UnitName};

use crate::features::member::defaults;
use crate::model::agent::{AgentStatus, State};
use crate::model::data::Storage;
use crate::model::databag::status_of;
use crate::model::facts::{Facts, ServiceState};
use crate::model::health::{Reason, UnitView, is_quorum_lost, judge};
use crate::model::plan::{MemberPlan, Outcome, StatusMessage};
use crate::model::stored_state::Leaving;

/// The status that Juju sets when a hook has failed.
const ERROR: &str = "error";

/// The unit's status. An outage comes first in the message, whatever else needs attention.
pub fn unit_status(facts: &Facts, member_plan: &MemberPlan, outcome: &Outcome) -> StatusMessage {
    // A member that cannot leave keeps serving, and its message already describes the quorum.
    if let (MemberPlan::Leave(_), Some(problem)) = (member_plan, &outcome.problem) {
        return (Status::Blocked, problem.clone());
    }
    let (status, line) = most_urgent(facts, member_plan, outcome);
    let is_down =
        |agent: &&AgentStatus| agent.state == State::Member && !agent.is_ready && !agent.is_learner;
    match outcome.agent.as_ref().filter(is_down).map(|agent| member_status(facts, agent).1) {
        Some(down) if status == Status::Blocked && down != line => {
            (status, format!("{down}; {line}"))
        }
        _ => (status, line),
    }
}

fn most_urgent(facts: &Facts, member_plan: &MemberPlan, outcome: &Outcome) -> StatusMessage {
    if let (MemberPlan::Leave(_), Some(pending)) = (member_plan, &outcome.pending) {
        return (Status::Maintenance, pending.clone());
    }
    match member_plan {
        MemberPlan::Leave(Leaving::Removed) | MemberPlan::StayStopped(Leaving::Removed) => {
            return (Status::Maintenance, "left the cluster; the unit is being removed".to_owned());
        }
        MemberPlan::Leave(Leaving::Storage) | MemberPlan::StayStopped(Leaving::Storage) => {
            let line = format!(
                "left the cluster with its storage: juju attach-storage {} STORAGE, or remove the \
                 unit",
                facts.unit
            );
            return (Status::Blocked, line);
        }
        MemberPlan::Blocked(line) => return (Status::Blocked, line.clone()),
        MemberPlan::Wait(line) => {
            return match &outcome.problem {
                Some(problem) => (Status::Blocked, problem.clone()),
                None => match &facts.security.problem {
                    Some(problem) => (Status::Blocked, problem.clone()),
                    None => (Status::Waiting, line.clone()),
                },
            };
        }
        MemberPlan::Run(_) => {}
    }
    if let Some(problem) = problem(facts, outcome) {
        return (Status::Blocked, problem);
    }
    if let Some(pending) = &outcome.pending {
        return (Status::Maintenance, pending.clone());
    }
    if let (None, Some(waiting)) = (&outcome.agent, &outcome.waiting) {
        return (Status::Waiting, waiting.clone());
    }
    let service = facts.paths.service();
    let shown = match &outcome.agent {
        Some(agent) => {
            with_security(facts, agent, agent_status(facts, agent, outcome.archive.as_deref()))
        }
        None if outcome.service == Some(ServiceState::Up) => {
            (Status::Maintenance, "starting".to_owned())
        }
        None if outcome.service.unwrap_or(facts.service) == ServiceState::Up => {
            let line =
                format!("the member does not respond: if this lasts, see journalctl -u {service}");
            (Status::Waiting, line)
        }
        None => {
            (Status::Blocked, format!("service {service} is down: see journalctl -u {service}"))
        }
    };
    let warning = outcome.agent.as_ref().and_then(|agent| defaults::space_warning(facts, agent));
    let shown = match (shown, warning) {
        ((Status::Active, line), Some(warning)) => (Status::Active, format!("{line}; {warning}")),
        (shown, _) => shown,
    };
    let hint = outcome.hint.clone().or_else(|| unused_storage(facts, member_plan));
    let hint = hint.or_else(|| outcome.agent.as_ref()?.version_notice.clone());
    let waiting = outcome.waiting.clone().map(|line| (Status::Waiting, line));
    let notes = outcome.backups.iter().chain(&outcome.auth).chain(&waiting);
    match (shown, notes.max_by_key(|(status, _)| rank(*status)), hint) {
        ((Status::Active, line), Some((status, note)), _) => (*status, format!("{line}; {note}")),
        ((Status::Active, line), None, Some(hint)) => (Status::Active, format!("{line}; {hint}")),
        (shown, ..) => shown,
    }
}

/// Storage that was added after the member put its data on the root disk. Data is never moved.
fn unused_storage(facts: &Facts, member_plan: &MemberPlan) -> Option<String> {
    let (Storage::Attached(disk), MemberPlan::Run(run)) = (&facts.storage, member_plan) else {
        return None;
    };
    (run.claim.data.path != disk.data.path).then(|| {
        format!(
            "storage {0} is unused: detach it, then juju add-unit --attach-storage {0}",
            disk.id
        )
    })
}

fn problem(facts: &Facts, outcome: &Outcome) -> Option<String> {
    if outcome.problem.is_some() {
        return outcome.problem.clone();
    }
    let agent = outcome.agent.as_ref()?;
    let known = facts.peer.as_ref().and_then(|peer| peer.current_cluster_id());
    match (known.as_deref(), &agent.cluster_id) {
        (Some(known), Some(own)) if known != own && agent.successor_of(known).is_none() => {
            Some(format!(
                "this unit's data belongs to cluster {own}, but the application is cluster {known}: remove \
                 this unit"
            ))
        }
        _ => None,
    }
}

fn agent_status(facts: &Facts, agent: &AgentStatus, archive: Option<&Path>) -> StatusMessage {
    match agent.state {
        State::Joining if is_cluster_lost(facts) => (Status::Blocked, cluster_lost(archive)),
        State::Joining => (Status::Waiting, with_reason("joining", &agent.reason)),
        // A member that restarts without a quorum stays in this state.
        State::Starting if is_quorum_lost(facts, agent) => member_status(facts, agent),
        State::Starting | State::Unknown => {
            (Status::Maintenance, with_reason("starting", &agent.reason))
        }
        State::Refused => (Status::Blocked, with_reason("cannot start", &agent.reason)),
        State::Leaving => (Status::Maintenance, "leaving the cluster".to_owned()),
        State::Left => (Status::Maintenance, "rejoining the cluster".to_owned()),
        State::Member => member_status(facts, agent),
    }
}

/// Adds TLS problems and progress to the status of a serving member.
fn with_security(facts: &Facts, agent: &AgentStatus, shown: StatusMessage) -> StatusMessage {
    let security = &facts.security;
    if let (Status::Active, Some(line)) = (shown.0, agent.certificate_problems.first()) {
        return (Status::Blocked, format!("the member cannot load its TLS files: {line}"));
    }
    match (shown.0, &security.problem, &security.waiting, &security.progress) {
        (Status::Active, Some(line), ..) => (Status::Blocked, line.clone()),
        // A TLS transition, or a provider that never responds, must not hide unreachable members.
        (Status::Active, ..) if judge(agent, None).0 != Verdict::Healthy => shown,
        (Status::Active, None, Some(line), _) => (Status::Waiting, line.clone()),
        (Status::Active, None, None, Some(line)) => (Status::Maintenance, line.clone()),
        _ => shown,
    }
}

fn member_status(facts: &Facts, agent: &AgentStatus) -> StatusMessage {
    let peers = known_peers(agent.members.len());
    let (health, reasons) = judge(agent, Some(&UnitView::of(facts, agent)));
    let worst = reasons.first();
    if agent.is_learner && worst.is_none_or(|reason| !reason.is_refusing()) {
        return (Status::Waiting, "joining: catching up".to_owned());
    }
    let Some(reason) = worst else { return (Status::Active, format!("Healthy with {peers}")) };
    let own = facts.unit.to_string();
    let (word, status) = match (health, reason) {
        (_, Reason::QuorumLost(_)) => ("Down", Status::Blocked),
        (Verdict::Down, _) => ("Down", Status::Waiting),
        (_, Reason::Impaired(unit, _)) if *unit == own && reason.is_transient() => {
            ("Degraded", Status::Waiting)
        }
        (_, Reason::Impaired(unit, _)) if *unit == own => ("Degraded", Status::Blocked),
        // This member and the rest of the quorum still serve.
        (
            _,
            Reason::Unreachable(_)
            | Reason::Impaired(..)
            | Reason::Removed(_)
            | Reason::NotRejoined(_)
            | Reason::Other(_),
        ) => ("Degraded", Status::Active),
        _ => ("Degraded", Status::Blocked),
    };
    let is_blind =
        facts.goal.is_none() && matches!(reason, Reason::Unreachable(_) | Reason::NoQuorum(_));
    let note = if is_blind {
        "; goal-state fails, so removed units may be missed: see juju debug-log"
    } else {
        ""
    };
    // Stalled writes have a cause, which names the unit.
    let cause = match &reasons[..] {
        [Reason::WritesStalled, cause, ..] => format!("; {cause}"),
        _ => String::new(),
    };
    (status, format!("{word} with {peers}: {reason}{cause}{note}"))
}

/// `1 known peer`, `3 known peers`; the member itself counts.
pub fn known_peers(count: usize) -> String {
    if count == 1 { "1 known peer".to_owned() } else { format!("{count} known peers") }
}

/// True for a new unit of an application whose cluster was lost with its last units.
fn is_cluster_lost(facts: &Facts) -> bool {
    let Some(peer) = &facts.peer else { return false };
    let (Some(cluster), Some(expected)) = (peer.current_cluster_id(), facts.expected_units())
    else {
        return false;
    };
    let has_it =
        |bag: &BTreeMap<String, String>| bag.get("cluster-id").is_some_and(|id| *id == cluster);
    let are_all_known = expected.iter().all(|unit| {
        *unit == facts.unit || peer.units.get(unit).is_some_and(|bag| bag.contains_key("state"))
    });
    let dying = peer.bags_of_dying(facts.goal.as_ref()).map(|(_, bag)| bag);
    are_all_known && !peer.units.values().chain(dying).any(has_it)
}

fn cluster_lost(archive: Option<&Path>) -> String {
    let aside = archive.map(|folder| format!(", {} holds archived data", folder.display()));
    format!(
        "no unit has the data of this cluster{}: juju add-unit --attach-storage with a retained storage, run \
         action restore, or redeploy the application",
        aside.unwrap_or_default()
    )
}

fn with_reason(what: &str, reason: &str) -> String {
    if reason.is_empty() { what.to_owned() } else { format!("{what}: {reason}") }
}

/// What is known of another unit's status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherUnit {
    /// The status name that Juju currently reports. During a hook it may be transient.
    pub status: String,
    /// The status message.
    pub message: String,
    /// The status in which the unit's last hook ended; `None` if not published.
    pub ended: Option<Status>,
}

impl OtherUnit {
    /// The effective status: for a unit in the middle of a hook, the better of the two. That unit publishes its final
    /// status, which triggers another hook on the leader.
    fn counted(&self) -> Option<Status> {
        let now = status_of(&self.status)?;
        if self.status == ERROR {
            return Some(now);
        }
        Some(self.ended.filter(|ended| rank(*ended) < rank(now)).unwrap_or(now))
    }
}

fn rank(status: Status) -> u8 {
    match status {
        Status::Active => 0,
        Status::Waiting => 1,
        Status::Maintenance => 2,
        Status::Blocked => 3,
    }
}

/// The application's status: the worst unit status, prefixed with that unit's name. If all units are healthy, the
/// leader's own status.
pub fn application_status(
    own: (&UnitName, &StatusMessage),
    others: &BTreeMap<UnitName, OtherUnit>,
) -> StatusMessage {
    let (unit, shown) = own;
    let mut worst = (shown.0, shown.1.clone(), unit);
    for (other, told) in others.iter().filter(|(other, _)| *other != unit) {
        let Some(status) = told.counted() else { continue };
        if rank(status) > rank(worst.0) {
            worst = (status, told.message.clone(), other);
        }
    }
    match worst {
        (Status::Active, message, _) => (Status::Active, message),
        (status, message, unit) => (status, format!("{unit}: {message}")),
    }
}
