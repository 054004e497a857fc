//! Progress, warnings and questions on the operator's terminal.

use std::io::{self, IsTerminal, Write};

use crate::model::failure::Failure;

/// The longest answer to a question.
const ANSWER_BYTES_MAX: u64 = 1024;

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
    if !io::stdin().is_terminal() {
        return Err(failure("not confirmed: stdin is not a terminal; confirm with --yes"));
    }
    write!(io::stderr(), "Continue? Type {word}: ")?;
    // On another thread, so that the heartbeats keep the hosts locked.
    let reader =
        tokio::task::spawn_blocking(|| bounded::read_line(io::stdin().lock(), ANSWER_BYTES_MAX));
    let line = reader.await.map_err(io::Error::other)??;
    let answer = String::from_utf8_lossy(&line).trim().to_ascii_lowercase();
    if answer == word || (word == "yes" && answer == "y") {
        return Ok(());
    }
    Err(failure(format!("not confirmed: the answer was not {word}")))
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

/// Text from a host, without passwords and the characters that control a terminal.
pub fn printable(text: &str) -> String {
    let text = client::redact::hide_passwords(text);
    text.chars().filter(|letter| *letter == '\n' || !letter.is_control()).collect()
}
