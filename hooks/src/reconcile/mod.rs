//! The order of the features, the rounds of a hook, and what it publishes.
//!
//! A hook fails only on unexpected errors. Invalid options and members that are down are reported in the status.

mod gather;
pub(crate) mod peer_hooks;
mod publish;
pub(crate) mod report;
pub(crate) mod settle;

use juju::{Hook, RelationEvent, SecretEvent, Status};

use crate::features;
use crate::features::access::{GrantLog, endpoints};
use crate::features::member::removal;
use crate::features::tls::{TlsOutcome, TlsSecrets, provider};
use crate::machine::secrets::remove_revision;
use crate::machine::unit::Unit;
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::plan::{MemberPlan, Plan};
use crate::model::status::MemberText;
use gather::gather;
use publish::publish;
use settle::settle;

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
        Hook::Remove => return removal::remove(unit),
        // Nothing else is committed with the removal, so that no failure can make Juju repeat it.
        Hook::Secret(SecretEvent::Remove) => return remove_revision(unit),
        Hook::Install => {
            unit.set_status(Status::Maintenance, MemberText::Installing)?;
            removal::clear_leftovers(unit)?;
        }
        _ => {}
    }
    let (mut secrets, mut grants) = (TlsSecrets::default(), GrantLog::default());
    let mut tls = TlsOutcome::default();
    for _ in 0..ROUNDS_MAX {
        let can_continue;
        (tls, can_continue) = round(unit, &mut secrets, &mut grants)?;
        if !can_continue {
            break;
        }
    }
    secrets.save(unit, &tls)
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

/// Runs every feature once. Also returns true if another round can run at once, because the storage has appeared or the
/// state of TLS or authentication has advanced: a Juju leader gets no hook for its own changes.
fn round(
    unit: &Unit,
    secrets: &mut TlsSecrets,
    grants: &mut GrantLog,
) -> Result<(TlsOutcome, bool), Error> {
    use features::{access, backup, data, member, monitoring, release, tls};

    let mut stored = unit.stored()?;
    let mut facts = gather(unit, &mut stored)?;
    if is_skipped(&facts) {
        return Ok((TlsOutcome::default(), false));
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
    settle(unit, &facts, &plan, &mut outcome)?;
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
    publish(unit, &facts, &plan, &outcome, &tls)?;
    let has_tls_advanced = is_settled && tls.is_changed;
    let has_advanced = outcome.settings.is_some() && (has_tls_advanced || auth.is_changed);
    Ok((tls, has_advanced || data::wait_for_storage(unit, &facts)?))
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
