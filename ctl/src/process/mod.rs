//! This process: its name, clock, signals, child processes and prompts.

pub mod confirmation;
pub mod password;
pub mod program;

use std::ffi::OsString;
use std::io;
use std::process::Stdio;
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::process::Command;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::model::failure::Failure;

/// Catches SIGINT and SIGTERM, which would otherwise terminate the process immediately.
pub struct Interrupt {
    typed: Signal,
    sent: Signal,
}

impl Interrupt {
    /// Installs the signal handlers.
    ///
    /// # Errors
    /// When a handler cannot be installed.
    pub fn new() -> io::Result<Self> {
        let (typed, sent) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        Ok(Self { typed, sent })
    }

    /// Waits for SIGINT or SIGTERM.
    pub async fn received(&mut self) {
        tokio::select! {
            _ = self.typed.recv() => {}
            _ = self.sent.recv() => {}
        }
    }
}

/// Runs a program with extra environment variables and waits for it. The child inherits stdout and stderr; its stdin is
/// `/dev/null`.
///
/// # Errors
/// [`Failure::Child`] for a non-zero exit code, [`Failure::Other`] if the program cannot start or is killed by a
/// signal.
pub async fn exec(words: &[OsString], variables: &[(&str, OsString)]) -> Result<(), Failure> {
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

/// Seconds since 1970.
pub fn now_s() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_secs()).unwrap_or(i64::MAX)
}
