//! `juju run`, with the output and exit codes of `cmd/juju/action/common.go`.

use std::time::Instant;

use serde_json::{Value, json};

use super::command::{Format, Run};
use crate::error::{Error, ErrorContext, Result};
use crate::model::Model;
use crate::server::lock;
use crate::state::Bag;
use crate::wire::Answer;

/// Runs an action. Only the exit code of its executable fails the command: `action-fail` does not.
pub(super) fn run(model: &Model, run: &Run) -> Result<Answer> {
    let (unit, began) = (model.unit_named(&run.unit)?, Instant::now());
    let outcome = model.run_action(&unit, &run.action, &parameters(run)?)?;
    if began.elapsed() > run.wait {
        return Err(Error::new(format!("timed out waiting for results from: unit {unit}")));
    }
    let id = lock(&model.state).counters.action.to_string();
    let (mut results, code) = (nested(&outcome.results), outcome.return_code.unwrap_or(1));
    let stdout = if let Some(Format::Json) = run.format {
        results["return-code"] = code.into();
        let mut task =
            json!({"id": id, "unit": unit, "status": outcome.status, "results": results});
        if !outcome.message.is_empty() {
            task["message"] = outcome.message.into();
        }
        json!({ unit: task }).to_string()
    } else {
        let mut text = String::new();
        if outcome.status == "failed" {
            text = format!("Action id {id} failed: {}\n", outcome.message);
        }
        if !outcome.results.is_empty() {
            text += &serde_yaml::to_string(&results).at("results")?;
        }
        text
    };
    Ok(finished(stdout + "\n", code))
}

/// The response to a task whose process exited with `code`.
pub(super) fn finished(stdout: String, code: i32) -> Answer {
    if code == 0 {
        return Answer::printing(stdout);
    }
    Answer {
        code: 1,
        stderr: "ERROR the following task failed:\n".into(),
        ..Answer::printing(stdout)
    }
}

fn parameters(run: &Run) -> Result<Value> {
    let mut parameters = json!({});
    for (name, text) in &run.parameters {
        parameters[name] =
            if run.string_args { json!(text) } else { serde_yaml::from_str(text).at(name)? };
    }
    Ok(parameters)
}

/// Each dot in a result's key starts a map.
fn nested(results: &Bag) -> Value {
    let mut nested = json!({});
    for (key, value) in results {
        *key.split('.').fold(&mut nested, |map, part| &mut map[part]) = json!(value);
    }
    nested
}
