//! Waits at the end of a hook until this unit's member reaches a stable state. Juju runs no hook for a unit's own
//! changes, so a hook that ended mid-transition would leave a transient state published. Longer transitions are left to
//! the next hook, which [`crate::peer_hooks`] triggers.

use std::thread;
use std::time::{Duration, Instant};

use juju::{Hook, Scope, Status, UnitName};

use crate::agent::{AgentStatus, Member, State};
use crate::apply::Charm;
use crate::decide::{MemberPlan, Plan};
use crate::error::Error;
use crate::facts::{Facts, Service};
use crate::health::is_quorum_lost;
use crate::limits::Limits;
use crate::peer_hooks::{leaving_members, reported_members, reported_status};
use crate::report::{self, Outcome};

/// Maximum pause between status requests. Each request starts a process, and a machine that is catching up is already
/// busy.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Waits for the transition in progress, and updates `outcome`.
///
/// # Errors
///
/// When `quorate admin` cannot be run, or a hook tool fails.
pub fn settle(charm: &Charm<'_>, plan: &Plan, outcome: &mut Outcome) -> Result<(), Error> {
    let is_up = outcome.service.unwrap_or(charm.facts.service) == Service::Up;
    if !matches!(plan.member_plan, MemberPlan::Run(_)) || !is_up || outcome.pending.is_some() {
        return Ok(());
    }
    let (began, mut pause) = (Instant::now(), charm.limits.poll);
    let mut limit = settle_time_max(charm.facts, &charm.limits, outcome.agent.as_ref());
    if limit > charm.limits.settle_max {
        let (status, line) = report::unit_status(charm.facts, &plan.member_plan, outcome);
        charm.tools.status_set(Scope::Unit, status, &line)?;
    }
    while began.elapsed() < limit {
        thread::sleep(pause.min(limit));
        pause = (2 * pause).min(PAUSE_MAX);
        outcome.agent = charm.agent.status()?;
        limit = settle_time_max(charm.facts, &charm.limits, outcome.agent.as_ref());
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
        State::Starting if is_quorum_lost(status, facts.goal.as_ref()) => Duration::ZERO,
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
    let Some(goal) = facts.goal.as_ref().filter(|_| facts.is_juju_leader) else { return false };
    let gone = leaving_members(facts, status);
    let is_gone = |member: &Member| {
        let unit = UnitName::from_member_name(&member.name);
        gone.contains(&member.name) && unit.is_some_and(|unit| !goal.contains_key(&unit))
    };
    status.members.iter().any(|member| is_gone(member) && member.is_alive != Some(false))
}

/// True if this hook is about a membership change that this member has not seen yet. Other units can trigger another
/// hook, but a unit that remains alone has only this one.
fn is_behind(facts: &Facts, status: &AgentStatus) -> bool {
    let is_known = |id: &String| status.members.iter().any(|member| member.id == *id);
    let is_new = !reported_members(facts).iter().all(is_known);
    let is_left_alone = !facts.others_stay() && !leaving_members(facts, status).is_empty();
    is_about_members(facts) && (is_new || is_left_alone)
}
