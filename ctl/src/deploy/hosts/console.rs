//! Progress, warnings and questions on the operator's terminal.

use crate::model::failure::{Failure, printable};
use crate::process::confirmation;

/// Prints at once. A closed output must not stop a change halfway.
pub fn say(text: &str) {
    let _ = crate::output::print(&format!("{}\n", printable(text)));
}

/// Prints one warning for each risk.
pub fn warn(risks: &[String]) {
    for risk in risks {
        say(&format!("Warning: {risk}"));
    }
}

/// Fails unless the operator types `word`.
pub async fn ask(word: &str) -> Result<(), Failure> {
    Ok(confirmation::ask("Continue?", word).await?)
}

/// An error with exit code 1, whose text may come from a host.
pub fn failure(text: impl AsRef<str>) -> Failure {
    Failure::Other(printable(text.as_ref()))
}

/// Fails with one line for each problem, if there is any.
pub fn refuse_if_any(problems: &[String]) -> Result<(), Failure> {
    if problems.is_empty() { Ok(()) } else { Err(failure(problems.join("\n"))) }
}

/// The results of all hosts, or all their errors.
pub fn all_succeeded<T>(outcomes: Vec<Result<T, Failure>>) -> Result<Vec<T>, Failure> {
    let (mut values, mut problems) = (Vec::new(), Vec::new());
    for outcome in outcomes {
        match outcome {
            Ok(value) => values.push(value),
            Err(error) => problems.push(error.to_string()),
        }
    }
    refuse_if_any(&problems)?;
    Ok(values)
}
