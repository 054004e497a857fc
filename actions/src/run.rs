//! Entry point shared by all actions.

use std::process::ExitCode;

use hooks::Unit;
use juju::{Parameters, Tools};

use crate::outcome::{Failure, Outcome};

/// An action: takes the unit and the parameters, returns results or a failure.
pub type Action = fn(&Unit, &Parameters) -> Outcome;

/// Runs an action and reports its outcome to Juju.
///
/// A failed action is reported through Juju. The process itself fails only when a hook tool fails.
pub fn run(action: Action) -> ExitCode {
    let unit = match Unit::from_process() {
        Ok(unit) => unit,
        Err(error) => return unreported(&error),
    };
    let outcome = match unit.tools.action_get() {
        Ok(parameters) => action(&unit, &parameters),
        Err(error) => return unreported(&error),
    };
    match report(&unit.tools, outcome) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => unreported(&error),
    }
}

fn report(tools: &Tools, outcome: Outcome) -> Result<(), juju::Error> {
    match outcome {
        Ok(results) => tools.action_set(&results),
        Err(Failure { message, results }) => {
            tools.action_set(&results)?;
            tools.action_fail(&message)
        }
    }
}

/// Juju puts standard error and the exit code into the results.
fn unreported(error: &dyn std::error::Error) -> ExitCode {
    eprintln!("{error}");
    ExitCode::FAILURE
}
