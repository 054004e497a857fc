//! Runs a role with logging set up, and turns its result into an exit status.

use std::process::ExitCode;
use std::time::Duration;

use crate::config::{LogConfig, LogOutput};
use crate::logging::Log;

/// How long to wait for the log to be flushed at exit.
const LOG_FLUSH_MAX: Duration = Duration::from_secs(1);

/// Runs `role` with logging set up. If it fails, prints one line with the reason and returns a failure
/// status.
pub fn run(config: &LogConfig, role: impl FnOnce() -> anyhow::Result<()>) -> ExitCode {
    let log = match Log::install(config) {
        Ok(log) => log,
        Err(error) => return refuse(&anyhow::Error::from(error)),
    };
    let status = match role() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // The error goes to stderr below; only a log file needs its own copy.
            if config.outputs.iter().any(|output| matches!(output, LogOutput::File(_))) {
                tracing::error!(error = format!("{error:#}"), "stopped");
            }
            refuse(&error)
        }
    };
    log.flush(LOG_FLUSH_MAX);
    status
}

fn refuse(error: &anyhow::Error) -> ExitCode {
    crate::logging::complain(format_args!("{error:#}"));
    ExitCode::FAILURE
}
