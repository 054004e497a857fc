//! Why a hook fails: an unexpected error or an unsafe removal, never a bad option.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use json_types::error::ErrorResponse;
use json_types::error_code;

/// An unexpected failure. Juju shows the unit in error and retries the hook.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The process was not started by Juju.
    #[error(transparent)]
    Environment(#[from] juju::EnvironmentError),
    /// A hook tool failed.
    #[error(transparent)]
    Tool(#[from] juju::Error),
    /// A file could not be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A program could not be run.
    #[error(transparent)]
    Command(#[from] CommandError),
    /// A request to the agent failed.
    #[error(transparent)]
    Agent(#[from] AgentError),
    /// Certificates could not be generated or parsed.
    #[error(transparent)]
    Certificates(#[from] tls::Error),
    /// A release could not be installed.
    #[error(transparent)]
    Release(#[from] release::ReleaseError),
    /// Stopping the member would cost the quorum. Only a failed hook can delay a unit's removal.
    #[error("{0}")]
    CannotLeave(String),
    /// Juju is too old.
    #[error(
        "this charm needs leader election: Juju 2.9 or later (the tool is-leader is missing here)"
    )]
    NoLeaderElection,
}

/// A file could not be read or written.
#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {}: {source}", path.display())]
pub struct FileError {
    /// The failed operation, such as `read` or `write`.
    pub what: &'static str,
    /// The file.
    pub path: PathBuf,
    /// The operating system's error.
    pub source: io::Error,
}

impl FileError {
    /// Returns a function that wraps an I/O error from operation `what` on `path`.
    pub fn of(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self { what, path, source }
    }
}

/// An external program failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The program could not be started or waited for.
    #[error("cannot run {program}: {source}")]
    NotRun {
        /// The program.
        program: String,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// The program timed out and was killed.
    #[error("{program} timed out after {} s and was killed", time_max.as_secs())]
    TimedOut {
        /// The program.
        program: String,
        /// The timeout that was exceeded.
        time_max: Duration,
    },
    /// The program exited with a failure.
    #[error("{program} failed: {reason}")]
    Failed {
        /// The program and its arguments.
        program: String,
        /// The last line it wrote to standard error.
        reason: String,
    },
}

/// A request to the agent failed.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// Nothing listens on the admin socket: the service is down or has not started yet.
    #[error("the agent is not responding: {0}")]
    NotResponding(String),
    /// The agent runs, but did not respond in time. It may still carry out the request.
    #[error("the agent did not respond: {0}")]
    NoResponse(String),
    /// The agent rejected the request.
    #[error("{}", .0.error)]
    Refused(ErrorResponse),
    /// The response cannot be parsed.
    #[error("cannot parse the agent's response: {0}")]
    InvalidResponse(String),
    /// `quorate admin` could not be run.
    #[error(transparent)]
    Command(#[from] CommandError),
}

impl AgentError {
    /// True if the same request may succeed later without an operator: the member is slow, restarts or has no leader.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::NotResponding(_) | Self::NoResponse(_) => true,
            Self::Command(error) => matches!(error, CommandError::TimedOut { .. }),
            Self::Refused(response) => {
                [error_code::NO_MEMBER, error_code::NO_QUORUM, error_code::TIMEOUT]
                    .contains(&response.code.as_str())
            }
            Self::InvalidResponse(_) => false,
        }
    }

    /// The error code of a rejected request; empty for other errors.
    pub fn code(&self) -> &str {
        match self {
            Self::Refused(response) => &response.code,
            _ => "",
        }
    }

    /// The member that holds the lock, for code `taken`; empty otherwise.
    pub fn holder(&self) -> &str {
        match self {
            Self::Refused(response) => response.holder.as_deref().unwrap_or_default(),
            _ => "",
        }
    }
}
