//! Backups: where they go, the service that makes them on a schedule, and whether they arrive.
//!
//! The work is `quoratectl backup`'s. A service runs it beside every member, and only the one beside the
//! raft leader is busy. Nothing here restarts a member, and nothing that is wrong here stops one.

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

use monitor::Awaited;
use options::Schedule;
pub use quoratectl::{Backup, Point, Quoratectl};
pub(crate) use service::remove as remove_service;

/// Why a backup is not made, listed or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Nobody has said where backups go.
    #[error(
        "there is no place for backups: relate endpoint s3-credentials, or set option backup-directory"
    )]
    NoStore,
    /// The related application has not told this key yet.
    #[error("waiting for {0} from relation s3-credentials")]
    Incomplete(&'static str),
    /// A line for a person who has to act.
    #[error("{0}")]
    Failed(String),
    /// A surprise.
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

/// What is remembered about scheduled backups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupState {
    /// Fingerprint of all that the service was started with.
    started_with: String,
    /// True once store and member have been tried with that.
    is_checked: bool,
    /// What the last check found.
    problem: Option<String>,
    /// What a later check expects in the store.
    awaited: Option<Awaited>,
}

/// Brings the service to what options and relation ask for. Returns what the status has to say of it.
///
/// # Errors
///
/// Surprises only.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    outcome: &Outcome,
    state: &mut BackupState,
) -> Result<Option<StatusMessage>, Error> {
    let blocked = |line| (Status::Blocked, format!("backups fail: {line}"));
    match run_schedule(unit, facts, outcome, state) {
        Ok(()) => Ok(state.problem.clone().map(blocked)),
        Err(BackupError::NoStore) => end_schedule(unit, state).map(|()| None),
        Err(error @ BackupError::Incomplete(_)) => Ok(Some((Status::Waiting, error.to_string()))),
        // The service goes on with the last good settings.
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
    // A store that does not answer would hold up every hook, and every action.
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
