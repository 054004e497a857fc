//! Results and failures of actions.

use std::collections::BTreeMap;

use hooks::model::agent::AgentStatus;
use hooks::model::error::AgentError;
use hooks::{Error, Unit};
use json_types::error_code;

/// Action results by key. Juju allows only `a-z`, `0-9` and hyphens in keys.
pub(crate) type Results = BTreeMap<String, String>;

/// The results of an action, or its failure.
pub(crate) type Outcome = Result<Results, Failure>;

/// Why an action failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Failure {
    /// One line with the cause and the remedy.
    pub message: String,
    /// Partial results that are reported despite the failure.
    pub results: Results,
}

impl Failure {
    /// A failure without results.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), results: Results::new() }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::new(error.to_string())
    }
}

impl From<juju::Error> for Failure {
    fn from(error: juju::Error) -> Self {
        Self::new(error.to_string())
    }
}

pub(crate) fn results<const N: usize>(pairs: [(&str, String); N]) -> Results {
    pairs.into_iter().map(|(key, text)| (key.to_owned(), text)).collect()
}

/// Returns the status of the unit's agent, or a failure if the agent does not respond.
pub(crate) fn status(unit: &Unit) -> Result<AgentStatus, Failure> {
    match unit.agent().status() {
        Ok(Some(status)) => Ok(status),
        Ok(None) => Err(not_responding(unit)),
        Err(error) => Err(refused(unit, "ask", error)),
    }
}

/// Converts an agent error into a failure with a remedy.
pub(crate) fn refused(unit: &Unit, what: &str, error: AgentError) -> Failure {
    match error {
        AgentError::NotResponding(_) => not_responding(unit),
        error if error.code() == error_code::NO_QUORUM => Failure::new(format!(
            "cannot {what}: {error}; check machines and network (see juju status)"
        )),
        error => Failure::new(format!("cannot {what}: {error}")),
    }
}

fn not_responding(unit: &Unit) -> Failure {
    let service = unit.paths.service();
    Failure::new(format!(
        "this unit's member is not responding: run the action on another unit, or see journalctl -u {service}"
    ))
}
