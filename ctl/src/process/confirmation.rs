//! Asks the operator to confirm a change.

use std::io::{self, IsTerminal, Write};

use thiserror::Error;

use crate::model::failure::Failure;

/// The longest line that is read as an answer.
const ANSWER_BYTES_MAX: u64 = 1024;

/// The usual word that confirms. Only this word may be abbreviated, to `y`.
pub const YES: &str = "yes";

/// Why a change is not confirmed.
#[derive(Debug, Error)]
pub enum NotConfirmed {
    #[error("stdin is not a terminal; confirm with --yes")]
    NoTerminal,
    #[error("the answer was not {expected}")]
    OtherAnswer { expected: String },
    #[error("cannot print the question: {0}")]
    Unwritable(io::Error),
    #[error("cannot read the confirmation: {0}")]
    Unreadable(io::Error),
}

impl From<NotConfirmed> for Failure {
    fn from(reason: NotConfirmed) -> Self {
        match reason {
            NotConfirmed::Unwritable(error) | NotConfirmed::Unreadable(error) => error.into(),
            refusal => Self::Other(format!("not confirmed: {refusal}")),
        }
    }
}

/// As [`ask_blocking`], on another thread, so that heartbeats and connections stay alive.
pub async fn ask(question: &str, word: &str) -> Result<(), NotConfirmed> {
    let (question, word) = (question.to_owned(), word.to_owned());
    let prompt = tokio::task::spawn_blocking(move || ask_blocking(&question, &word));
    prompt.await.expect("the prompt does not panic")
}

/// Prints `question` on stderr, and fails unless the operator types `word` on a terminal.
pub fn ask_blocking(question: &str, word: &str) -> Result<(), NotConfirmed> {
    if !io::stdin().is_terminal() {
        return Err(NotConfirmed::NoTerminal);
    }
    write!(io::stderr(), "{question} Type {word}: ").map_err(NotConfirmed::Unwritable)?;
    let line = bounded::read_line(io::stdin().lock(), ANSWER_BYTES_MAX)
        .map_err(NotConfirmed::Unreadable)?;
    let answer = String::from_utf8_lossy(&line).trim().to_ascii_lowercase();
    if answer == word || (word == YES && answer == "y") {
        return Ok(());
    }
    Err(NotConfirmed::OtherAnswer { expected: word.to_owned() })
}
