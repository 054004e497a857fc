//! Actions.

use serde_json::{Map, Value};

use super::time::SIMULATED_STEP;
use super::{Model, Outcome};
use crate::context::ActionRun;
use crate::error::{Error, Result};
use crate::run::RunResult;
use crate::server::lock;
use crate::state::app_of;
use crate::uniter::{Call, Kind};

impl Model {
    /// `juju run unit action`: runs an action and waits for it. Pending hooks on its machine wait meanwhile; without
    /// `is_parallel`, all hooks do. Fails without running the charm if the unit, action or parameters are invalid.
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
        let (call, run) = {
            let mut state = lock(&self.state);
            let unit_state = state.unit(unit)?;
            if !unit_state.is_installed {
                return Err(Error::new(format!(
                    "unit \"{unit}\" is not installed yet: settle the model first"
                )));
            }
            if let Some(failure) = &unit_state.error {
                return Err(Error::new(format!(
                    "unit \"{unit}\" is in error (hook failed: \"{}\"): resolve it first",
                    failure.call.hook
                )));
            }
            if !state.machine_of(unit).is_some_and(|machine| machine.is_up) {
                return Err(Error::new(format!("unit \"{unit}\": its machine is down")));
            }
            let charm = state.app(app_of(unit))?.charm.as_ref();
            let actions = charm.map(|charm| charm.actions.clone()).unwrap_or_default();
            let schema = actions.get(action).ok_or_else(|| {
                let all = actions.keys().cloned().collect::<Vec<_>>().join(", ");
                Error::new(format!(
                    "action \"{action}\" not defined for unit \"{unit}\"; there are: {all}"
                ))
            })?;
            let given = params.as_object().cloned().unwrap_or_default();
            let params: Map<String, Value> =
                crate::schema::admit(schema, &given, self.options.juju.takes_unknown_params())?;
            state.counters.action += 1;
            let run = ActionRun { id: state.counters.action, params, ..ActionRun::default() };
            (Call { hook: action.into(), kind: Kind::Action(action.into()) }, run)
        };
        let ran = self.run_to_end(unit, call, run);
        let run = ran.action.unwrap_or_default();
        let message = match (&run.failure, &ran.entry.end) {
            (Some(failure), _) => failure.clone(),
            (None, crate::journal::End::Done) => String::new(),
            (None, crate::journal::End::Missing) => {
                format!("action \"{action}\" not implemented on unit \"{unit}\"")
            }
            (None, crate::journal::End::Failed(why) | crate::journal::End::Refused(why)) => {
                why.clone()
            }
        };
        let status =
            if message.is_empty() && run.failure.is_none() { "completed" } else { "failed" };
        Ok(Outcome {
            status: status.into(),
            results: run.results,
            message,
            log: run.log,
            stdout: ran.stdout,
            stderr: ran.stderr,
            return_code: ran.code,
        })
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
