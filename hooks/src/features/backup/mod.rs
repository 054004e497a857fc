//! Backups: their location, the service that creates them on a schedule, and a check that they arrive.
//!
//! `quoratectl backup` does the work. A service runs it next to every member. With a shared store, only the one next to
//! the raft leader is active. Nothing in this module restarts a member, and no backup error stops one.

mod bucket;
pub(crate) mod decide;
mod error;
mod execute;
mod failure;
mod keys;
mod option_error;
mod quoratectl;
mod read;
pub mod restore;

use juju::{Hook, Status};

use crate::machine::unit::Unit;
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::plan::{Outcome, StatusMessage};
use crate::model::status::BackupText;
use crate::model::stored_state::BackupState;
use quoratectl::Login;
use read::Schedule;

pub use error::{BackupError, SettingError};
pub use failure::QuoratectlError;
pub use option_error::{BackupOptionError, RecipientsError};
pub use quoratectl::{Backup, Quoratectl, RestorePoint};

/// Reconciles the backup service with the options and the relation. Returns the status to show, if any.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    state: &mut BackupState,
) -> Result<Option<StatusMessage>, Error> {
    match run_schedule(unit, facts, outcome, state) {
        Ok(()) if state.is_local && state.unavailable_since_s.is_some() => Ok(None),
        Ok(()) => {
            let is_recent = |since_s| facts.now_s.saturating_sub(since_s) <= decide::GRACE_S;
            // Backups that nobody has configured do not block a unit.
            let status = if state.is_local {
                Status::Active
            } else if state.unavailable_since_s.is_some_and(is_recent) {
                Status::Waiting
            } else {
                Status::Blocked
            };
            let text = state.problem.as_ref().map(|problem| BackupText::Failing { problem });
            Ok(text.map(|text| (status, text.to_string())))
        }
        Err(error @ BackupError::Incomplete { .. }) => {
            Ok(Some((Status::Waiting, error.to_string())))
        }
        Err(BackupError::File(error) | BackupError::Hook(Error::File(error))) if state.is_local => {
            Ok(Some((
                Status::Active,
                BackupText::Failing { problem: &error.to_string() }.to_string(),
            )))
        }
        Err(BackupError::Hook(error)) => Err(error),
        // The service keeps running with the last good settings.
        Err(error) => Ok(Some((Status::Blocked, error.to_string()))),
    }
}

fn run_schedule(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    state: &mut BackupState,
) -> Result<(), BackupError> {
    if facts.leaving().is_some() {
        return Ok(execute::end(unit, state)?);
    }
    let integrators = bucket::integrators(unit)?;
    if facts.is_juju_leader {
        integrators.iter().try_for_each(|integrator| integrator.request(unit))?;
    }
    let Some(settings) = &outcome.settings else { return Ok(()) };
    state.is_local = integrators.is_empty() && read::directory(&facts.config)?.is_none();
    let mut quoratectl = Quoratectl::with_integrators(unit, &facts.config, &integrators)?;
    let Some(schedule) = Schedule::read(&facts.config)? else {
        return Ok(execute::end(unit, state)?);
    };
    quoratectl.log_in(facts, &settings.client_url)?;
    execute::run(unit, &quoratectl, &schedule, state)?;
    let Some(agent) =
        outcome.agent.as_ref().filter(|agent| agent.is_ready && !agent.is_plain_learner())
    else {
        return Ok(());
    };
    if !agent.is_leader {
        state.awaited = None;
    }
    // Probing an unresponsive backup store would delay every hook and action.
    let is_periodic = facts.hook == Hook::UpdateStatus && unit.environment.action.is_none();
    let is_recheck_due = if unit.is_run_by_watcher {
        state.unavailable_since_s.is_some()
    } else {
        is_periodic && (agent.is_leader || state.problem.is_some())
    };
    if !state.is_checked || is_recheck_due {
        let login = quoratectl.probe_member();
        let since_s = state.unavailable_since_s.unwrap_or(facts.now_s);
        state.unavailable_since_s = matches!(login, Login::Unavailable(_)).then_some(since_s);
        state.problem = match login {
            Login::Accepted => match quoratectl.probe_store() {
                Ok(backups) => {
                    let checked = decide::decide(
                        &backups,
                        quoratectl.encrypt_to.is_some(),
                        &schedule,
                        facts,
                        agent,
                        &mut state.awaited,
                    );
                    checked.err().map(|error| error.to_string())
                }
                Err(error) => Some(error.to_string()),
            },
            Login::Denied(line) | Login::Unavailable(line) => Some(line),
        };
        state.is_checked = true;
    }
    Ok(())
}
