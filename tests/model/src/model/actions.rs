//! Actions.

use serde_json::Value;

use super::time::SIMULATED_STEP;
use super::{Model, Outcome};
use crate::context::ActionRun;
use crate::error::{Error, Result};
use crate::run::RunResult;
use crate::server::lock;
use crate::state::{QueuedAction, State, app_of};
use crate::uniter::{Call, Kind};

impl Model {
    /// `juju run unit action`: runs an action and waits for it. Pending hooks on its machine wait meanwhile; without
    /// `is_parallel`, all hooks do. Fails without running the charm if the unit, action or parameters are invalid. If the
    /// unit's agent is down, the wait times out and the action stays queued.
    pub fn run_action(&self, unit: &str, action: &str, params: &Value) -> Result<Outcome> {
        let machine = self.machine(unit)?;
        let claim = self.busy.claim(machine);
        while self.options.simulation.is_some() && self.busy.running().contains(&machine) {
            self.run_until(self.elapsed() + SIMULATED_STEP);
        }
        // Once this lock is held, every hook that was scheduled earlier has started.
        let turn = self.turn();
        let _turn = (!self.options.is_parallel).then_some(turn);
        let _running = claim.begin();
        let run = {
            let mut state = lock(&self.state);
            let run = admit(&mut state, unit, action, params)?;
            if !state.has_agent(unit) {
                state.queued_actions.push(QueuedAction {
                    unit: unit.into(),
                    name: action.into(),
                    run,
                });
                return Err(Error::new(format!("timed out waiting for results from: unit {unit}")));
            }
            if let Some(failure) = &state.unit(unit)?.error
                && !state.juju.runs_actions_in_error()
            {
                return Err(Error::new(format!(
                    "unit \"{unit}\" is in error (hook failed: \"{}\"): resolve it first",
                    failure.call.hook
                )));
            }
            run
        };
        let call = Call { hook: action.into(), kind: Kind::Action(action.into()) };
        Ok(self.run_to_end(unit, call, run).outcome(action))
    }

    /// `juju run --background`: queues an action, and returns its ID. It runs before the unit's next hook, however
    /// long the unit's agent is down.
    pub fn queue_action(&self, unit: &str, action: &str, params: &Value) -> Result<u32> {
        let mut state = lock(&self.state);
        let run = admit(&mut state, unit, action, params)?;
        let id = run.id;
        state.queued_actions.push(QueuedAction { unit: unit.into(), name: action.into(), run });
        Ok(id)
    }

    /// `juju show-task`, for an action that was queued. `None` until it has ended.
    pub fn action_outcome(&self, id: u32) -> Option<Outcome> {
        lock(&self.state).outcomes.get(&id).cloned()
    }

    fn run_to_end(&self, unit: &str, call: Call, run: ActionRun) -> RunResult {
        if self.options.simulation.is_none() {
            return self.runner.run(&self.state, unit, &call, Some(run), None);
        }
        let (sender, result) = std::sync::mpsc::channel();
        let (state, runner, unit) = (self.state.clone(), self.runner.clone(), unit.to_owned());
        self.scheduler.start(move |pause| {
            drop(sender.send(runner.run(&state, &unit, &call, Some(run), Some(pause))))
        });
        loop {
            if let Ok(ran) = result.try_recv() {
                return ran;
            }
            // The hook limit bounds this loop.
            self.run_until(self.elapsed() + SIMULATED_STEP);
        }
    }
}

/// Validates an action as the controller does, and gives it an ID.
fn admit(state: &mut State, unit: &str, action: &str, params: &Value) -> Result<ActionRun> {
    if state.is_controller_down {
        return Err(Error::new("cannot connect to the controller"));
    }
    if !state.unit(unit)?.is_installed {
        return Err(Error::new(format!(
            "unit \"{unit}\" is not installed yet: settle the model first"
        )));
    }
    let charm = state.app(app_of(unit))?.charm.as_ref();
    let actions = charm.map(|charm| charm.actions.clone()).unwrap_or_default();
    let schema = actions.get(action).ok_or_else(|| {
        let all = actions.keys().cloned().collect::<Vec<_>>().join(", ");
        Error::new(format!("action \"{action}\" not defined for unit \"{unit}\"; there are: {all}"))
    })?;
    let given = params.as_object().cloned().unwrap_or_default();
    let params = crate::schema::admit(schema, &given, state.juju.takes_unknown_params())?;
    state.counters.action += 1;
    Ok(ActionRun { id: state.counters.action, params, ..ActionRun::default() })
}
