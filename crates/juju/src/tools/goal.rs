//! Juju's goal state: the planned units.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Tools;
use crate::error::Result;
use crate::names::UnitName;

#[derive(Default, Deserialize)]
#[serde(default)]
struct GoalState {
    units: BTreeMap<UnitName, Goal>,
}

#[derive(Deserialize)]
struct Goal {
    #[serde(default)]
    status: String,
}

impl Tools {
    /// This application's units, including those for which no hook has run yet, and whether each is being removed:
    /// `goal-state --format=json`.
    pub fn goal_state(&self) -> Result<BTreeMap<UnitName, bool>> {
        let state: Option<GoalState> = self.call("goal-state").arg("--format=json").json()?;
        let is_dying = |(unit, goal): (_, Goal)| (unit, matches!(&*goal.status, "dying" | "dead"));
        Ok(state.unwrap_or_default().units.into_iter().map(is_dying).collect())
    }
}
