//! Restarts in place: `exec` releases all threads, files and locks of the old member and keeps the process
//! ID. The reason is passed in the environment, so nothing is written to the data directory.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};
use std::time::Duration;

use raft::{RestartCause, StartError, StartFault, StopReason, Timers};
use thiserror::Error;

const FINDING: &str = "QUORATE_RESTART_FINDING";
const COUNT: &str = "QUORATE_RESTART_COUNT";

/// The delay before the second consecutive restart, before time scaling. It doubles each time, and resets
/// once the process has run for the maximum delay.
const PAUSE_FIRST: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// An error that a restart can fix, by inspecting the data directory again.
#[derive(Debug, Error)]
#[error("{reason}")]
pub struct Restart {
    reason: String,
    is_finding: bool,
}

impl Restart {
    /// The restart for a failed start, if one would help.
    pub fn after_start(error: &anyhow::Error, is_boot: bool) -> Option<Self> {
        let error: &StartError = error.downcast_ref()?;
        let is_final = matches!(error, StartError::Refused { .. });
        if error.fault() == Some(StartFault::Corrupt) && !is_final {
            return Some(Self { reason: error.to_string(), is_finding: true });
        }
        if is_boot && matches!(error, StartError::Removed) {
            return Some(Self { reason: error.to_string(), is_finding: false });
        }
        None
    }

    /// The restart for a fatal stop, if one would help. Without `boot`, the service manager restarts a
    /// removed member.
    pub fn after_end(reason: &StopReason, is_boot: bool) -> Option<Self> {
        match reason {
            StopReason::QuorumLost | StopReason::Corrupt(_) => {
                Some(Self { reason: reason.to_string(), is_finding: true })
            }
            StopReason::Removed | StopReason::Superseded | StopReason::RolledBack => {
                if !is_boot {
                    return None;
                }
                Some(Self { reason: reason.to_string(), is_finding: false })
            }
            StopReason::Failed(_) => None,
        }
    }

    /// After a recovery through the admin socket, whether it succeeded or not.
    pub fn after_recovery() -> Self {
        Self { reason: "the member was stopped for a recovery".to_owned(), is_finding: false }
    }

    /// After a start that was refused for a disk, which is there now.
    pub fn after_mount() -> Self {
        Self { reason: "the missing disk is back".to_owned(), is_finding: false }
    }

    /// The environment variables of the next process, given how long this one has run; `None` unsets one.
    pub fn variables(
        &self,
        lived: Duration,
        timers: Timers,
    ) -> [(&'static str, Option<String>); 2] {
        let before = if lived < timers.scaled(PAUSE_MAX) + pause(timers) { count() } else { 0 };
        [
            (COUNT, Some(before.saturating_add(1).to_string())),
            (FINDING, self.is_finding.then(|| self.reason.clone())),
        ]
    }

    /// Re-executes the program. Returns only if `exec` fails.
    pub fn exec(self, lived: Duration, timers: Timers) -> ExitCode {
        let mut args = env::args_os();
        let name = args.next().unwrap_or_default();
        let program = env::current_exe().ok().filter(|path| path.exists());
        let mut command = Command::new(program.unwrap_or_else(|| name.clone().into()));
        command.arg0(name).args(args);
        for (name, value) in self.variables(lived, timers) {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        eprintln!("quorate: {self}; cannot restart: {}", command.exec());
        ExitCode::FAILURE
    }
}

/// The problem that this process detected before it restarted itself.
pub fn finding() -> Option<RestartCause> {
    let reason = host::variable(FINDING).filter(|reason| !reason.is_empty())?;
    // The variable holds text: the process that set it may have been another release.
    let is_quorum_lost = reason == StopReason::QuorumLost.to_string();
    Some(if is_quorum_lost { RestartCause::QuorumLost } else { RestartCause::Corrupt(reason) })
}

/// The backoff delay before this start.
pub fn pause(timers: Timers) -> Duration {
    let Some(doublings) = count().checked_sub(2) else { return Duration::ZERO };
    timers.scaled(PAUSE_FIRST.saturating_mul(2u32.saturating_pow(doublings)).min(PAUSE_MAX))
}

fn count() -> u32 {
    host::variable(COUNT).and_then(|count| count.parse().ok()).unwrap_or(0)
}
