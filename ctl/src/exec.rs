//! Runs child processes on behalf of commands.

use std::ffi::OsString;
use std::io;
use std::process::Stdio;

use tokio::process::Command;

use crate::failure::Failure;

/// Runs a program with extra environment variables and waits for it. The child inherits stdout and stderr; its stdin is
/// `/dev/null`.
///
/// # Errors
/// [`Failure::Child`] for a non-zero exit code, [`Failure::Other`] if the program cannot start or is killed by a
/// signal.
pub async fn run(words: &[OsString], variables: &[(&str, OsString)]) -> Result<(), Failure> {
    let (program, arguments) = words.split_first().expect("the command is not empty");
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    command.envs(variables.iter().map(|(name, value)| (name, value)));
    let ended = command.status().await.map_err(|error| {
        let why = match error.kind() {
            io::ErrorKind::NotFound => "executable file not found in $PATH".to_owned(),
            _ => error.to_string(),
        };
        Failure::Other(format!("exec: {program:?}: {why}"))
    })?;
    match ended.code() {
        Some(0) => Ok(()),
        Some(code) => Err(Failure::Child(code)),
        None => Err(Failure::Other(ended.to_string())),
    }
}
