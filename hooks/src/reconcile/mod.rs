//! The order of the features, the rounds of a hook, and what it publishes.
//!
//! A hook fails only on unexpected errors. Invalid options and members that are down are reported in the status.
//!
//! A hook never waits for another unit. Juju shows its writes to the others only when it ends, and they may need those
//! writes. It publishes what it knows, tells the unit's watcher what to wait for, and returns.

pub(crate) mod application_status;
pub(crate) mod deadline;
mod gather;
pub(crate) mod peer_hooks;
mod publish;
pub(crate) mod report;

use juju::{Hook, RelationEvent, SecretEvent, Status};

use crate::features;
use crate::features::access::{GrantLog, endpoints};
use crate::features::member::removal;
use crate::features::tls::{TlsOutcome, TlsSecrets, provider};
use crate::machine::secrets::remove_revision;
use crate::machine::unit::Unit;
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::plan::{MemberPlan, Outcome, Plan};
use crate::model::status::MemberText;
use crate::model::watch::{MemberSummary, Watch};
use gather::gather;
use publish::publish;

/// Maximum reconcile rounds per hook: enough for a single unit to pass through all TLS phases, plus a few for its
/// certificate, its CA and authentication.
const ROUNDS_MAX: u32 = 12;

/// Runs the hook that `unit` names. Every hook brings the unit to its desired state, except those of its removal.
///
/// # Errors
///
/// On unexpected failures, and on a Juju without leader election.
pub fn reconcile(unit: &Unit) -> Result<(), Error> {
    let watcher = unit.watcher();
    if unit.is_run_by_watcher {
        if !watcher.is_set()? {
            return Ok(());
        }
    } else if unit.environment.hook != Hook::Remove {
        // First, because the operator may skip a hook that fails. Without a watcher the unit still gets `update-status`.
        unit.tolerate(watcher.start());
    }
    // The bootstrap unit cannot be chosen without Juju's leader election.
    match unit.tools.is_leader() {
        Err(error) if error.is_not_supported() => return Err(Error::NoLeaderElection),
        result => result?,
    };
    match unit.environment.hook {
        Hook::Remove => {
            unit.tolerate(watcher.remove());
            return removal::remove(unit);
        }
        // Nothing else is committed with the removal, so that no failure can make Juju repeat it.
        Hook::Secret(SecretEvent::Remove) => return remove_revision(unit),
        Hook::Install => {
            unit.set_status(Status::Maintenance, MemberText::Installing)?;
            removal::clear_leftovers(unit)?;
        }
        _ => {}
    }
    Ok(watcher.set(rounds(unit)?)?)
}

/// Runs rounds until none can follow at once, and returns what the next hook is needed for.
fn rounds(unit: &Unit) -> Result<Watch, Error> {
    let (mut secrets, mut grants) = (TlsSecrets::default(), GrantLog::default());
    let mut last = Round::default();
    for _ in 0..ROUNDS_MAX {
        last = round(unit, &mut secrets, &mut grants)?;
        if !last.can_continue {
            break;
        }
    }
    secrets.save(unit, &last.tls)?;
    if last.can_continue {
        last.watch.due_s = Some(unit.host.now().as_secs());
    }
    Ok(last.watch)
}

/// Gathers the facts for an action, and changes nothing.
///
/// # Errors
///
/// When a hook tool fails or the machine's state cannot be read.
pub fn observe(unit: &Unit) -> Result<Facts, Error> {
    gather(unit, &mut unit.stored()?)
}

/// The plan for the member and its data.
pub fn decide(facts: &Facts) -> Plan {
    features::member::decide(facts, features::data::decide(facts))
}

/// The result of one round.
#[derive(Debug, Default)]
struct Round {
    tls: TlsOutcome,
    watch: Watch,
    /// True if the state of TLS or authentication has advanced, so that another round can run at once: a Juju leader gets
    /// no hook for its own changes.
    can_continue: bool,
}

/// Runs every feature once.
fn round(unit: &Unit, secrets: &mut TlsSecrets, grants: &mut GrantLog) -> Result<Round, Error> {
    use features::{access, backup, data, member, monitoring, release, tls};

    let mut stored = unit.stored()?;
    let mut facts = gather(unit, &mut stored)?;
    if is_skipped(&facts) {
        // Without `goal-state`, the watcher's hook would not know that the unit is dying. Juju's next hooks tell it.
        let delay_s = if facts.goal.is_some() { 0 } else { deadline::RETRY_S };
        let watch = Watch { member: None, due_s: Some(facts.now_s + delay_s) };
        return Ok(Round { watch, ..Round::default() });
    }
    if stored.departure != facts.leaving() {
        stored.departure = facts.leaving();
        unit.save(&stored)?;
    }
    // The member's settings depend on the certificates.
    let mut tls = tls::reconcile(unit, &facts, secrets)?;
    facts.security = tls.security.clone();
    member::join_password::reconcile(unit, &facts, tls.state.phase)?;
    let mut plan = decide(&facts);
    if let MemberPlan::Run(run) = &plan.member_plan
        && backup::restore::reconcile(unit, &mut facts, &run.claim)?
    {
        plan = decide(&facts);
    }
    // A restart is safe only while every voter is reachable.
    if let Some(orphan) = &plan.orphans.remove {
        member::remove_orphan(unit, orphan);
    }
    if let MemberPlan::Run(run) = &plan.member_plan {
        data::execute(unit, &facts, &run.claim, &mut stored)?;
    }
    let release = release::execute(unit, &facts, &plan.member_plan, &mut stored)?;
    let mut outcome = member::execute(unit, &facts, &plan, &release, &mut stored)?;
    outcome.phase = member::ready_phase(&outcome, &stored);
    if let Some(phase) = outcome.phase {
        tls.confirm(unit, &facts, phase)?;
    }
    // The remaining features need the member as it now runs.
    let auth = access::reconcile(unit, &facts, &outcome, &tls.state, grants)?;
    outcome.auth = auth.status;
    // A change of authentication is followed by another round, in which the backups see their user.
    if !auth.is_changed {
        outcome.backups = backup::reconcile(unit, &facts, &outcome, &mut stored.backups)?;
    }
    let other_charm =
        release::charm_revision::compare(unit, &facts, outcome.agent.as_ref(), &mut stored)?;
    unit.save(&stored)?;
    let is_settled =
        outcome.problem.is_none() && outcome.pending.is_none() && outcome.waiting.is_none();
    if let Some(settings) = &outcome.settings {
        let port = settings.options.port;
        endpoints::publish(unit, &facts, &tls.state, outcome.agent.as_ref(), port)?;
        access::command::install(unit, settings, &tls.state)?;
        monitoring::reconcile(unit, &facts, settings, &tls.state)?;
        outcome.problem = outcome.problem.take().or(endpoints::open_port(unit, port)?);
    }
    outcome.problem = outcome.problem.take().or(other_charm);
    let shown = report::unit_status(&facts, &plan.member_plan, &outcome);
    let (shown, advice_due_s) = report::with_timely_advice(shown, &mut stored, facts.now_s);
    unit.save(&stored)?;
    publish(unit, &facts, &plan, &outcome, &tls, &shown)?;
    let has_tls_advanced = is_settled && tls.is_changed;
    let can_continue = outcome.settings.is_some() && (has_tls_advanced || auth.is_changed);
    let must_retry = auth.must_retry
        || tls.awaits_reload()
        || deadline::needs_retry(&facts, &plan, &outcome, &stored);
    let times_s = [
        tls.due_s,
        advice_due_s,
        release::due_s(&stored, facts.now_s),
        deadline::restart_due_s(&stored.restart_wait, &unit.limits, facts.now_s),
        must_retry.then(|| unit.host.now().as_secs() + deadline::RETRY_S),
    ];
    Ok(Round { tls, watch: watch(&facts, &outcome, &times_s), can_continue })
}

fn watch(facts: &Facts, outcome: &Outcome, times_s: &[Option<u64>]) -> Watch {
    // Juju runs the remaining hooks of a leaving unit without a pause.
    if facts.leaving().is_some() {
        return Watch::default();
    }
    let member = MemberSummary::of(outcome.agent.as_ref());
    Watch { member: Some(member), due_s: times_s.iter().flatten().min().copied() }
}

/// True when a hook must change nothing, on a unit that is not known to be leaving.
///
/// A provider's `-relation-departed` exists only to tell a dying unit so. A `-relation-broken` hook
/// without `goal-state` cannot distinguish the end of the relation from the end of this unit; if the
/// unit stays, its next hook finds the relation gone.
pub(crate) fn is_skipped(facts: &Facts) -> bool {
    if facts.leaving().is_some() {
        return false;
    }
    let is_ambiguous = matches!(facts.hook, Hook::Relation { event: RelationEvent::Broken, .. })
        && facts.goal.is_none();
    let is_notice = [provider::ENDPOINT, provider::CLIENT_ENDPOINT]
        .into_iter()
        .any(|endpoint| facts.hook == Hook::relation(endpoint, RelationEvent::Departed));
    is_ambiguous || is_notice
}
