//! What `juju status` shows.

use std::cmp::Reverse;

use health::{FindingKind, StopVerdict, Verdict};
use juju::{Status, UnitName};

use crate::features::member::defaults;
use crate::model::agent::{AgentStatus, State, unit_text};
use crate::model::data::Storage;
use crate::model::facts::{Facts, ServiceState};
use crate::model::health::{Reason, UnitView, is_quorum_lost, judge, voters};
use crate::model::plan::{MemberPlan, Outcome, StatusMessage};
use crate::model::restore::Restore;
use crate::model::status::{
    MemberText, ObservedFault, StatusWidth, TlsText, UnitText, cause_in, split_remedy,
};
use crate::model::stored_state::{Leaving, StoredState};

/// The wait of a member that has writes which its cluster's successor lacks, until the operator chooses a history.
const DIVERGED: &str = "diverged";

/// The unit's status, which `Unit::set_status` may still shorten. An outage comes first in the message, whatever else
/// needs attention.
pub fn unit_status(facts: &Facts, member_plan: &MemberPlan, outcome: &Outcome) -> StatusMessage {
    // A member that cannot leave keeps serving, and its message already describes the quorum.
    if let (MemberPlan::Leave(_), Some(problem)) = (member_plan, &outcome.problem) {
        return (Status::Blocked, problem.clone());
    }
    let (status, line) = most_urgent(facts, member_plan, outcome);
    let Some(agent) = outcome.agent.as_ref().filter(|agent| is_down(agent)) else {
        return (status, line);
    };
    let (outage_status, outage) = member_status(facts, agent);
    if status != Status::Blocked || outage == line {
        return (status, line);
    }
    let width = StatusWidth::of_unit(&facts.unit);
    if outage_status == Status::Blocked {
        // The outage needs the operator too, and more urgently.
        return (status, width.both(&outage, &line).unwrap_or(outage));
    }
    (status, width.join(&outage, &line))
}

/// Withholds the remedy for a fault that may pass by itself, and records in `stored` since when that fault is seen. Also
/// returns the Unix time at which the remedy is due.
pub(super) fn with_timely_advice(
    (status, message): StatusMessage,
    stored: &mut StoredState,
    now_s: u64,
) -> (StatusMessage, Option<u64>) {
    stored.observed_fault = ObservedFault::find(&message, stored.observed_fault.as_ref(), now_s);
    match &stored.observed_fault {
        Some(fault) => ((status, fault.shown(&message, now_s)), fault.advice_due_s(now_s)),
        None => ((status, message), None),
    }
}

fn is_down(agent: &AgentStatus) -> bool {
    match agent.state {
        State::Member => !agent.is_ready && !agent.is_plain_learner(),
        State::Starting => agent.reaches_no_quorum(),
        _ => false,
    }
}

fn most_urgent(facts: &Facts, member_plan: &MemberPlan, outcome: &Outcome) -> StatusMessage {
    if let (MemberPlan::Leave(_), Some(pending)) = (member_plan, &outcome.pending) {
        return (Status::Maintenance, pending.clone());
    }
    match member_plan {
        MemberPlan::Leave(Leaving::Removed) | MemberPlan::StayStopped(Leaving::Removed) => {
            return (Status::Maintenance, UnitText::Removed.to_string());
        }
        MemberPlan::Leave(Leaving::Storage) | MemberPlan::StayStopped(Leaving::Storage) => {
            return (Status::Blocked, UnitText::LeftWithStorage { unit: &facts.unit }.to_string());
        }
        MemberPlan::Blocked(line) => return (Status::Blocked, line.clone()),
        MemberPlan::Wait(line) => {
            return match outcome.problem.as_ref().or(facts.security.problem.as_ref()) {
                Some(problem) => (Status::Blocked, problem.clone()),
                None => (Status::Waiting, line.clone()),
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
    let Some(agent) = &outcome.agent else { return service_status(facts, outcome) };
    match with_security(facts, agent, agent_status(facts, agent, outcome)) {
        (Status::Active, line) => {
            with_note(facts, agent, line, most_urgent_note(facts, member_plan, outcome, agent))
        }
        shown => shown,
    }
}

/// The status of a unit whose member does not respond.
fn service_status(facts: &Facts, outcome: &Outcome) -> StatusMessage {
    if let Some(waiting) = &outcome.waiting {
        return (Status::Waiting, waiting.clone());
    }
    if outcome.service == Some(ServiceState::Up) {
        return (Status::Maintenance, MemberText::Starting.to_string());
    }
    let service = &facts.paths.service();
    if outcome.service.unwrap_or(facts.service) == ServiceState::Up {
        return (Status::Waiting, UnitText::NotResponding { service }.to_string());
    }
    (Status::Blocked, UnitText::ServiceDown { service }.to_string())
}

/// What else the operator of a serving member should know. Among notes of one status, the first in this list wins.
fn most_urgent_note(
    facts: &Facts,
    member_plan: &MemberPlan,
    outcome: &Outcome,
    agent: &AgentStatus,
) -> Option<StatusMessage> {
    let security = &facts.security;
    let advice = |line: Option<String>| line.map(|line| (Status::Active, line));
    let rotating_ca =
        TlsText::RotatingCa { has_packaged_credentials: security.has_packaged_credentials };
    // The units finish a refresh by themselves, or say why they cannot.
    let mixed_versions = agent.version_notice.as_ref().map(|line| cause_in(split_remedy(line).0));
    let notes = [
        blocked_removal(facts, agent).map(|line| (Status::Blocked, line)),
        advice(defaults::space_warning(facts, agent)),
        advice(security.is_rotating_ca.then(|| rotating_ca.to_string())),
        outcome.waiting.clone().map(|line| (Status::Waiting, line)),
        outcome.auth.clone(),
        outcome.backups.clone(),
        advice(voters_without_unit(facts, agent)),
        advice(outcome.hint.clone()),
        advice(unused_storage(facts, member_plan)),
        advice(mixed_versions),
        advice(security.is_packaged_ca_retired.then(|| TlsText::PackagedCaRetired.to_string())),
        advice(
            outcome.archive.as_ref().map(|archive| UnitText::ArchivedData { archive }.to_string()),
        ),
        advice(critical_zone(agent)),
        advice(agent.is_replica.then(|| UnitText::Replica.to_string())),
    ];
    notes.into_iter().flatten().min_by_key(|(status, _)| Reverse(rank(*status)))
}

/// Appends `note` to the `health` of a serving member. Mere advice never displaces the remedy of a
/// degraded cluster.
fn with_note(
    facts: &Facts,
    agent: &AgentStatus,
    health: String,
    note: Option<StatusMessage>,
) -> StatusMessage {
    let Some((status, note)) = note else { return (Status::Active, health) };
    let width = StatusWidth::of_unit(&facts.unit);
    let is_degraded = judge(agent, Some(&UnitView::of(facts, agent))).0 != Verdict::Healthy;
    if status == Status::Active && is_degraded {
        return (status, width.both(&health, &note).unwrap_or(health));
    }
    (status, width.join(&health, &note))
}

/// A dying unit whose vote the cluster needs, because other voters are down. Its own status shows only that its hook has
/// failed, while Juju waits to retry.
fn blocked_removal(facts: &Facts, agent: &AgentStatus) -> Option<String> {
    let goal = facts.goal.as_ref()?;
    if !voters(agent).any(|voter| voter.is_alive == Some(false)) {
        return None;
    }
    for voter in voters(agent).filter(|voter| voter.is_alive == Some(true)) {
        let Some(unit) = UnitName::from_member_name(&voter.name) else { continue };
        if goal.get(&unit) != Some(&true) {
            continue;
        }
        if matches!(agent.removal_verdict(voter), StopVerdict::LosesQuorum { .. }) {
            return Some(UnitText::OtherCannotLeave { unit: &unit }.to_string());
        }
    }
    None
}

/// Voters that were added by hand. They count toward the quorum, but the charm neither restarts nor removes them.
/// A unit's member that has just joined can vote before it has published its name.
fn voters_without_unit(facts: &Facts, agent: &AgentStatus) -> Option<String> {
    let has_unit = |name: &str| {
        UnitName::from_member_name(name).is_some_and(|unit| unit.app() == facts.unit.app())
    };
    let others = voters(agent).filter(|voter| !voter.name.is_empty() && !has_unit(&voter.name));
    let names: Vec<_> = others.map(|voter| unit_text(&voter.name, &voter.id)).collect();
    (!names.is_empty()).then(|| UnitText::VotersWithoutUnit(&names).to_string())
}

/// The agent's warning about a zone on which the quorum depends, without its remedy.
fn critical_zone(agent: &AgentStatus) -> Option<String> {
    let finding = agent.findings.iter().find(|it| it.kind == FindingKind::CriticalZone.as_str())?;
    Some(cause_in(split_remedy(&finding.message).0))
}

/// Storage that was added after the member put its data on the root disk. Data is never moved.
fn unused_storage(facts: &Facts, member_plan: &MemberPlan) -> Option<String> {
    let (Storage::Attached(disk), MemberPlan::Run(run)) = (&facts.storage, member_plan) else {
        return None;
    };
    let is_unused = run.claim.data.path != disk.data.path;
    is_unused.then(|| UnitText::UnusedStorage { storage: &disk.id }.to_string())
}

fn problem(facts: &Facts, outcome: &Outcome) -> Option<String> {
    if outcome.problem.is_some() {
        return outcome.problem.clone();
    }
    let agent = outcome.agent.as_ref()?;
    let (peer, own) = (facts.peer.as_ref()?, agent.cluster_id.as_ref()?);
    let known = &peer.current_cluster_id()?;
    if agent.continues(known) || is_diverged(agent) {
        return None;
    }
    // The member may have writes that the successor lacks, so its unit must not be removed.
    if let Some(replacement) = Restore::newest(peer).and_then(|newest| newest.replacement)
        && replacement.replaced_cluster_id == *own
    {
        return Some(UnitText::ClusterReplaced { known }.to_string());
    }
    Some(UnitText::OtherCluster { own, known }.to_string())
}

fn is_diverged(agent: &AgentStatus) -> bool {
    agent.waits.iter().any(|wait| wait.kind == DIVERGED)
}

fn agent_status(facts: &Facts, agent: &AgentStatus, outcome: &Outcome) -> StatusMessage {
    let (reason, service) = (agent.reason.as_str(), &facts.paths.service());
    let (status, text) = match agent.state {
        State::Member => return member_status(facts, agent),
        State::Starting if agent.reaches_no_quorum() || is_quorum_lost(facts, agent) => {
            return member_status(facts, agent);
        }
        State::Leaving => return (Status::Maintenance, MemberText::Leaving.to_string()),
        State::Joining if is_diverged(agent) => (Status::Blocked, UnitText::Diverged { service }),
        State::Joining if facts.no_other_unit_has_cluster() => {
            (Status::Blocked, UnitText::ClusterLost { has_archive: outcome.archive.is_some() })
        }
        State::Joining => (Status::Waiting, UnitText::Joining { reason }),
        State::Starting | State::Unknown => (Status::Maintenance, UnitText::Starting { reason }),
        State::Refused => (Status::Blocked, UnitText::CannotStart { reason, service }),
        State::Left => (Status::Maintenance, UnitText::Rejoining),
    };
    (status, text.to_string())
}

/// Adds TLS problems and progress to the status of a serving member.
fn with_security(facts: &Facts, agent: &AgentStatus, shown: StatusMessage) -> StatusMessage {
    let security = &facts.security;
    if let (Status::Active, Some(reason)) = (shown.0, agent.certificate_problems.first()) {
        return (Status::Blocked, UnitText::TlsFilesUnusable { reason }.to_string());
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
    let voters = voters(agent).count();
    let (verdict, reasons) = judge(agent, Some(&UnitView::of(facts, agent)));
    let worst = reasons.first();
    if agent.is_plain_learner() && worst.is_none_or(|reason| !reason.is_refusing()) {
        return (Status::Waiting, UnitText::CatchingUp.to_string());
    }
    let Some(reason) = worst else {
        return (Status::Active, UnitText::Healthy { voters }.to_string());
    };
    let status = status_for(facts, verdict, reason);
    let line = UnitText::Unhealthy { verdict, voters, reason: &reason.to_string() }.to_string();
    let width = StatusWidth::of_unit(&facts.unit);
    match &reasons[..] {
        // Stalled writes have a cause, which names the unit.
        [Reason::WritesStalled, cause, ..] => (status, width.join(&line, &cause.to_string())),
        [Reason::Unreachable(_) | Reason::NoQuorum(_), ..] if facts.goal.is_none() => {
            (status, width.join(&line, &UnitText::GoalStateFails.to_string()))
        }
        _ => (status, line),
    }
}

/// Whether this unit serves, waits or needs the operator, given the cluster's worst problem.
fn status_for(facts: &Facts, verdict: Verdict, reason: &Reason) -> Status {
    let is_own = matches!(reason, Reason::Impaired(unit, _) if *unit == facts.unit.to_string());
    if matches!(reason, Reason::QuorumLost(_)) {
        return Status::Blocked;
    }
    if verdict == Verdict::Down || (is_own && reason.is_transient()) {
        return Status::Waiting;
    }
    if is_own || reason.is_refusing() {
        return Status::Blocked;
    }
    Status::Active
}

/// Orders statuses by how urgently they need the operator.
pub(super) fn rank(status: Status) -> u8 {
    match status {
        Status::Active => 0,
        Status::Waiting => 1,
        Status::Maintenance => 2,
        Status::Blocked => 3,
    }
}
