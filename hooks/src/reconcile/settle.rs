//! Waits at the end of a hook until this unit's member reaches a stable state. Juju runs no hook for a unit's own
//! changes, so a hook that ended mid-transition would leave a transient state published. Longer transitions are left to
//! the next hook, which [`super::peer_hooks`] triggers.

use std::time::Duration;

use juju::{Hook, Status, UnitName};

use super::peer_hooks::{leaving_members, reported_members};
use super::report;
use crate::machine::unit::Unit;
use crate::model::agent::{AgentStatus, Member, State};
use crate::model::databag::reported_status;
use crate::model::error::Error;
use crate::model::facts::{Facts, ServiceState};
use crate::model::health::is_quorum_lost;
use crate::model::limits::Limits;
use crate::model::plan::{MemberPlan, Outcome, Plan};

/// Maximum pause between status requests. Each request starts a process, and a machine that is catching up is already
/// busy.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Waits for the transition in progress, and updates `outcome`.
pub(super) fn settle(
    unit: &Unit,
    facts: &Facts,
    plan: &Plan,
    outcome: &mut Outcome,
) -> Result<(), Error> {
    let is_up = outcome.service.unwrap_or(facts.service) == ServiceState::Up;
    if !matches!(plan.member_plan, MemberPlan::Run(_)) || !is_up || outcome.pending.is_some() {
        return Ok(());
    }
    let (began, mut pause) = (unit.host.elapsed(), unit.limits.poll);
    let mut limit = settle_time_max(facts, &unit.limits, outcome.agent.as_ref());
    if limit > unit.limits.settle_max {
        let (status, line) = report::unit_status(facts, &plan.member_plan, outcome);
        unit.set_status(status, &line)?;
    }
    while unit.host.elapsed() - began < limit {
        unit.host.sleep(pause.min(limit));
        pause = (2 * pause).min(PAUSE_MAX);
        outcome.agent = unit.agent().status()?;
        limit = settle_time_max(facts, &unit.limits, outcome.agent.as_ref());
    }
    Ok(())
}

/// How long a hook waits for a member in this state; zero if there is nothing to wait for.
pub(crate) fn settle_time_max(
    facts: &Facts,
    limits: &Limits,
    status: Option<&AgentStatus>,
) -> Duration {
    let when = |condition: bool, limit: Duration| if condition { limit } else { Duration::ZERO };
    // A problem that the status already shows is not waited for again.
    let was_well =
        facts.peer.as_ref().is_some_and(|peer| reported_status(&peer.own) == Some(Status::Active));
    let Some(status) = status else { return when(was_well, limits.ready_max) };
    let is_joining = is_about_members(facts) && !reported_members(facts).is_empty();
    match status.state {
        State::Starting if is_quorum_lost(facts, status) => Duration::ZERO,
        State::Starting if was_well => limits.ready_max,
        State::Joining | State::Starting => when(is_joining, limits.join_max),
        State::Member if status.is_learner => when(is_joining, limits.join_max),
        // An election is brief, but a lost quorum will not return within a hook.
        State::Member if !status.is_ready => when(was_well, limits.settle_max),
        State::Member => {
            when(is_behind(facts, status) || has_live_orphan(facts, status), limits.settle_max)
        }
        State::Leaving | State::Left | State::Refused | State::Unknown => Duration::ZERO,
    }
}

/// True in a hook of the peer relation.
fn is_about_members(facts: &Facts) -> bool {
    matches!(&facts.hook, Hook::Relation { endpoint, .. } if endpoint == "cluster")
}

/// True while the Juju leader cannot yet remove the member of a force-removed unit, because it might be alive. Without
/// this wait, the hooks that units trigger for each other would end before its liveness is known.
fn has_live_orphan(facts: &Facts, status: &AgentStatus) -> bool {
    let is_gone = |member: &Member| {
        UnitName::from_member_name(&member.name).is_some_and(|unit| facts.is_gone(&unit))
    };
    facts.is_juju_leader
        && status.members.iter().any(|member| is_gone(member) && member.is_alive != Some(false))
}

/// True if this hook is about a membership change that this member has not seen yet. Other units can trigger another
/// hook, but a unit that remains alone has only this one.
fn is_behind(facts: &Facts, status: &AgentStatus) -> bool {
    let is_known = |id: &String| status.members.iter().any(|member| member.id == *id);
    let is_new = !reported_members(facts).iter().all(is_known);
    let is_left_alone = !facts.others_stay() && !leaving_members(facts, status).is_empty();
    is_about_members(facts) && (is_new || is_left_alone)
}
