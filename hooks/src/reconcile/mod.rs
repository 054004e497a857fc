//! The order of the features, the rounds of a hook, and what it publishes.
//!
//! A hook fails only on unexpected errors. Invalid options and members that are down are reported in the status.
//!
//! A hook never waits for another unit. Juju shows its writes to the others only when it ends, and they may need those
//! writes. It publishes what it knows, sets a [`deadline`] and returns.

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
use crate::machine::timer::TimerRecord;
use crate::machine::unit::Unit;
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::plan::{MemberPlan, Outcome, Plan};
use crate::model::status::MemberText;
use deadline::{Deadline, Watch};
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
    // The bootstrap unit cannot be chosen without Juju's leader election.
    match unit.tools.is_leader() {
        Err(error) if error.is_not_supported() => return Err(Error::NoLeaderElection),
        result => result?,
    };
    match unit.environment.hook {
        Hook::Remove => {
            unit.tolerate(unit.timer().uninstall());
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
    let timer = unit.timer();
    let last = timer.record()?;
    if unit.is_run_by_timer && (last.is_none() || timer.is_suspended()) {
        return Ok(());
    }
    let is_jujus_hook = !unit.is_run_by_timer && unit.environment.action.is_none();
    if is_jujus_hook {
        timer.suspend()?;
    }
    let (deadline, has_new_generation) = rounds(unit)?;
    // After an event, changes are likely again soon.
    let is_event = unit.environment.hook != Hook::UpdateStatus || unit.environment.action.is_some();
    let watching_since_s = match last {
        Some(last) if !is_event && !has_new_generation => last.watching_since_s,
        _ => None,
    };
    if last.is_some() {
        unit.tolerate(timer.stop());
    }
    if is_jujus_hook {
        timer.resume()?;
    }
    set_timer(unit, deadline, watching_since_s)
}

/// Runs rounds until none can follow at once. Also returns true if the member was started with other settings.
fn rounds(unit: &Unit) -> Result<(Deadline, bool), Error> {
    let (mut secrets, mut grants) = (TlsSecrets::default(), GrantLog::default());
    let mut last = Round::default();
    let mut has_new_generation = false;
    for _ in 0..ROUNDS_MAX {
        last = round(unit, &mut secrets, &mut grants)?;
        has_new_generation |= last.has_new_generation;
        if !last.can_continue {
            break;
        }
    }
    secrets.save(unit, &last.tls)?;
    if last.can_continue {
        last.deadline.watch = Watch::Transition;
    }
    Ok((last.deadline, has_new_generation))
}

/// Without a timer the unit still gets `update-status`, so a failure to start one does not fail the hook.
fn set_timer(unit: &Unit, deadline: Deadline, watching_since_s: Option<u64>) -> Result<(), Error> {
    let now_s = unit.host.now().as_secs();
    let watching_since_s = match deadline.watch {
        Watch::Nothing => None,
        Watch::Problem | Watch::Transition => watching_since_s.or(Some(now_s)),
    };
    let watched_s = now_s.saturating_sub(watching_since_s.unwrap_or(now_s));
    let delay_s = deadline.delay_s(now_s, watched_s);
    // A timer's hook keeps the record, so that it can be repeated if Juju refuses its writes.
    if delay_s.is_some() || unit.is_run_by_timer {
        unit.timer().write_record(TimerRecord { watching_since_s })?;
    } else {
        unit.timer().delete_record()?;
    }
    if let Some(delay_s) = delay_s {
        unit.tolerate(unit.timer().start(delay_s));
    }
    Ok(())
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
    deadline: Deadline,
    has_new_generation: bool,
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
        // Only `goal-state` would tell a timer's hook that the unit is dying.
        let watch = if facts.goal.is_some() { Watch::Transition } else { Watch::Nothing };
        return Ok(Round { deadline: Deadline { watch, due_s: None }, ..Round::default() });
    }
    // The member's settings depend on the certificates.
    let mut tls = tls::reconcile(unit, &facts, secrets)?;
    facts.security = tls.security.clone();
    let mut plan = decide(&facts);
    if let MemberPlan::Run(run) = &plan.member_plan
        && backup::restore::reconcile(unit, &facts, run, &mut stored)?
    {
        // The member was stopped. Keep the databags as first read: a restore announced since then has not been applied.
        let Facts { security, peer, is_juju_leader, .. } = facts;
        facts = Facts { security, peer, is_juju_leader, ..gather(unit, &mut stored)? };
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
    unit.save(&stored)?;
    let is_settled =
        outcome.problem.is_none() && outcome.pending.is_none() && outcome.waiting.is_none();
    if let Some(settings) = &outcome.settings {
        let port = settings.options.port;
        endpoints::publish(unit, &facts, &tls.state, outcome.agent.as_ref(), port)?;
        monitoring::reconcile(unit, &facts, settings, &tls.state)?;
        outcome.problem = outcome.problem.take().or(endpoints::open_port(unit, port)?);
    }
    let shown = report::unit_status(&facts, &plan.member_plan, &outcome);
    let (shown, advice_due_s) = report::with_timely_advice(shown, &mut stored, facts.now_s);
    unit.save(&stored)?;
    publish(unit, &facts, &plan, &outcome, &tls, &shown)?;
    let has_tls_advanced = is_settled && tls.is_changed;
    let can_continue = outcome.settings.is_some() && (has_tls_advanced || auth.is_changed);
    let mut deadline = next_deadline(&facts, &outcome, &tls, shown.0);
    deadline.due_s = deadline.due_s.into_iter().chain(advice_due_s).min();
    // Only requests in quick succession can show that the restart lock lacks a quorum for long enough.
    if outcome.pending.is_some() && stored.restart_wait.no_quorum.is_some() {
        deadline.due_s = Some(facts.now_s);
    }
    Ok(Round {
        tls,
        deadline,
        has_new_generation: stored.running != facts.stored.running,
        can_continue,
    })
}

fn next_deadline(facts: &Facts, outcome: &Outcome, tls: &TlsOutcome, status: Status) -> Deadline {
    // Juju runs the remaining hooks of a leaving unit without a pause.
    if facts.leaving().is_some() {
        return Deadline::default();
    }
    let watch = if tls.awaits_reload() {
        Watch::Transition
    } else {
        deadline::watch(facts, outcome, status)
    };
    Deadline { watch, due_s: tls.due_s }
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
