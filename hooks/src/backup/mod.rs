//! Backups: their location, the service that creates them on a schedule, and a check that they arrive.
//!
//! `quoratectl backup` does the work. A service runs it next to every member, but only the one next to the raft leader
//! is active. Nothing in this module restarts a member, and no backup error stops one.

pub(crate) mod failure;
mod keys;
mod monitor;
mod options;
mod quoratectl;
mod s3;
mod service;

use juju::{Hook, Status};
use serde::{Deserialize, Serialize};

use crate::decide::is_leaving;
use crate::error::Error;
use crate::facts::Facts;
use crate::files::FileError;
use crate::report::{Outcome, StatusMessage};
use crate::run::Unit;

use monitor::AwaitedRevision;
use options::Schedule;
pub use quoratectl::{Backup, Quoratectl, RestorePoint};
pub(crate) use service::remove as remove_service;

/// Why a backup cannot be created, listed or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// No backup location is configured.
    #[error(
        "no backup location is configured: relate endpoint s3-credentials, or set option backup-directory"
    )]
    NoStore,
    /// The related application has not published this key yet.
    #[error("waiting for {0} from relation s3-credentials")]
    Incomplete(&'static str),
    /// A problem that the operator must fix.
    #[error("{0}")]
    Failed(String),
    /// An unexpected failure.
    #[error(transparent)]
    Hook(#[from] Error),
}

impl From<String> for BackupError {
    fn from(line: String) -> Self {
        Self::Failed(line)
    }
}

impl From<FileError> for BackupError {
    fn from(error: FileError) -> Self {
        Self::Failed(error.to_string())
    }
}

impl From<juju::Error> for BackupError {
    fn from(error: juju::Error) -> Self {
        Self::Hook(error.into())
    }
}

/// Stored state of scheduled backups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupState {
    /// Fingerprint of the configuration that the service was started with.
    started_with: String,
    /// True once the backup store and the member have been probed with that configuration.
    is_checked: bool,
    /// The problem found by the last check.
    problem: Option<String>,
    /// The revision that a later check expects in the backup store.
    awaited: Option<AwaitedRevision>,
}

/// Reconciles the backup service with the options and the relation. Returns the status to show, if any.
///
/// # Errors
///
/// Only on unexpected failures.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    state: &mut BackupState,
) -> Result<Option<StatusMessage>, Error> {
    let blocked = |line| (Status::Blocked, format!("backups are failing: {line}"));
    match run_schedule(unit, facts, outcome, state) {
        Ok(()) => Ok(state.problem.clone().map(blocked)),
        Err(BackupError::NoStore) => end_schedule(unit, state).map(|()| None),
        Err(error @ BackupError::Incomplete(_)) => Ok(Some((Status::Waiting, error.to_string()))),
        // The service keeps running with the last good settings.
        Err(BackupError::Failed(line)) => Ok(Some((Status::Blocked, line))),
        Err(BackupError::Hook(error)) => Err(error),
    }
}

fn run_schedule(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    state: &mut BackupState,
) -> Result<(), BackupError> {
    if is_leaving(facts) {
        return Ok(end_schedule(unit, state)?);
    }
    if facts.is_juju_leader {
        s3::request_bucket(unit)?;
    }
    let Some(settings) = &outcome.settings else { return Ok(()) };
    let config = unit.tools.config_get()?;
    let schedule = Schedule::read(&config);
    let mut quoratectl = Quoratectl::new(unit, &config)?;
    let Some(schedule) = schedule? else { return Ok(end_schedule(unit, state)?) };
    quoratectl.log_in(unit, &config, &settings.client_url)?;
    let started_with = service::run(unit, &quoratectl, &schedule, &state.started_with)?;
    if started_with != state.started_with {
        *state = BackupState { started_with, ..BackupState::default() };
    }
    // Probing an unresponsive backup store would delay every hook and action.
    let is_periodic = facts.hook == Hook::UpdateStatus && unit.environment.action.is_none();
    let ready = outcome.agent.as_ref().filter(|agent| agent.is_ready && !agent.is_learner);
    let Some(agent) = ready else { return Ok(()) };
    if !agent.is_leader {
        state.awaited = None;
    }
    if !state.is_checked || is_periodic && (agent.is_leader || state.problem.is_some()) {
        state.problem =
            monitor::check(&quoratectl, &schedule, facts, agent, &mut state.awaited).err();
        state.is_checked = true;
    }
    Ok(())
}

fn end_schedule(unit: &Unit, state: &mut BackupState) -> Result<(), Error> {
    *state = BackupState::default();
    service::remove(&unit.paths, &unit.service)
}
