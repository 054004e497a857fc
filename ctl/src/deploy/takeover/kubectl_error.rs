//! Failures of `kubectl`, classified by its error output.

use std::io;
use std::time::Duration;

use crate::model::failure::Failure;

/// Why a run of `kubectl` failed.
#[derive(Debug, thiserror::Error)]
pub enum KubectlError {
    #[error("cannot run kubectl: {0}; install it on the PATH")]
    Spawn(io::Error),
    #[error("kubectl took more than {after:?}; check its connection")]
    TimedOut { after: Duration },
    /// kubectl's output cannot be read.
    #[error("output: {0}")]
    Output(io::Error),
    /// The object has changed since it was read.
    #[error("{stderr}")]
    Conflict { stderr: String },
    /// A `ResourceQuota` does not admit the object.
    #[error("{stderr}")]
    QuotaExceeded { stderr: String },
    /// The member rejected the password of the `etcdctl` that ran in its pod.
    #[error("{stderr}")]
    AuthenticationFailed { stderr: String },
    /// kubectl exited with any other error.
    #[error("{stderr}")]
    Exited { stderr: String },
}

impl KubectlError {
    /// Classifies a failed run. The exit code does not tell the causes apart.
    pub fn from_stderr(stderr: &str) -> Self {
        // etcdctl logs each error as JSON before it prints it.
        let lines = stderr.lines().filter(|line| !line.starts_with("{\"level\""));
        let stderr = Vec::from_iter(lines).join("; ");
        if stderr.contains("(Conflict)") {
            Self::Conflict { stderr }
        } else if stderr.contains("exceeded quota") {
            Self::QuotaExceeded { stderr }
        } else if stderr.contains("authentication failed") {
            Self::AuthenticationFailed { stderr }
        } else {
            Self::Exited { stderr }
        }
    }
}

impl From<KubectlError> for Failure {
    fn from(error: KubectlError) -> Self {
        match error {
            KubectlError::Output(error) => Self::Output(error),
            other => Self::Other(other.to_string()),
        }
    }
}
