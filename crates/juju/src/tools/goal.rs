//! Juju's goal state: the planned units and relations.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Tools;
use crate::error::Result;
use crate::names::UnitName;

/// The units and relations that Juju plans, including units for which no hook has run yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct GoalState {
    /// Units of this application, this one included.
    pub units: BTreeMap<UnitName, Goal>,
    /// By endpoint of this charm, then by name of the remote application or unit.
    pub relations: BTreeMap<String, BTreeMap<String, Goal>>,
}

/// The goal state of one unit or application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Goal {
    /// Juju's status: `allocating`, `waiting`, `active`, `joined`, `dying` and others.
    #[serde(default)]
    pub status: String,
    /// When the status was entered, in Juju's time format.
    #[serde(default)]
    pub since: Option<String>,
}

impl Goal {
    /// Whether the unit or application is being removed.
    pub fn is_dying(&self) -> bool {
        matches!(self.status.as_str(), "dying" | "dead")
    }
}

impl Tools {
    /// The planned units and relations: `goal-state --format=json`.
    pub fn goal_state(&self) -> Result<GoalState> {
        let state: Option<GoalState> = self.call("goal-state").arg("--format=json").json()?;
        Ok(state.unwrap_or_default())
    }
}
