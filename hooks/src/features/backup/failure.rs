//! Turns quoratectl's JSON error into a message whose remedy is in Juju's terms.

use std::time::Duration;

use json_types::quoratectl::{FailureKind, FailureReport, ReportedFailure};

use super::bucket::Service;
use crate::model::error::CommandError;

/// Commands and flags that quoratectl's messages about the choice of a backup mention, and their Juju equivalents.
const TERMS: [(&str, &str); 4] = [
    ("backup list", "action list-backups"),
    ("--line", "parameter line"),
    ("--prefix", "parameter prefix"),
    ("--dry-run", "parameter dry-run"),
];

/// Why a run of `quoratectl` failed.
#[derive(Debug, thiserror::Error)]
pub enum QuoratectlError {
    /// The program could not be run to its end.
    #[error(transparent)]
    Command(#[from] CommandError),
    /// A command on the backup store was killed after its timeout.
    #[error("no response from {store} in {} s", time_max.as_secs())]
    StoreTimedOut {
        /// The store's directory or URL.
        store: String,
        /// The timeout that was exceeded.
        time_max: Duration,
    },
    /// The program reported an error.
    #[error("{}", explain(failure, store, *is_restore))]
    Reported {
        /// The error in quoratectl's terms.
        failure: ReportedFailure,
        /// The store's directory or URL.
        store: String,
        /// A restore needs a private key, and other commands a public key.
        is_restore: bool,
    },
    /// The program failed without a JSON error, as after a crash.
    #[error("{reason}")]
    Unreported {
        /// The last line on standard error.
        reason: String,
    },
    /// The program succeeded with unexpected output.
    #[error("cannot parse quoratectl's output: {0}")]
    InvalidOutput(serde_json::Error),
    /// The requested backup is damaged, and only an older backup can be restored.
    #[error(
        "that backup is damaged; the last intact backup before it is backup-id={id}, of {time}"
    )]
    Damaged {
        /// ID of the last intact backup.
        id: String,
        /// Creation time of that backup, RFC 3339.
        time: String,
    },
}

impl QuoratectlError {
    /// The error of a command that failed with this `stdout`. `reason` applies if `stdout` has no JSON error.
    pub(super) fn of_failed(stdout: &str, reason: String, store: &str, is_restore: bool) -> Self {
        let last_line = stdout.lines().last().unwrap_or_default();
        match serde_json::from_str::<FailureReport>(last_line) {
            Ok(report) => {
                Self::Reported { failure: report.error, store: store.to_owned(), is_restore }
            }
            Err(_) => Self::Unreported { reason },
        }
    }

    /// True if the member rejected the user or its permissions.
    pub(super) fn is_denied(&self) -> bool {
        matches!(self, Self::Reported { failure, .. } if failure.kind == FailureKind::Denied)
    }
}

fn explain(failure: &ReportedFailure, store: &str, is_restore: bool) -> String {
    let ReportedFailure { kind, cause, message } = failure;
    match kind {
        FailureKind::Denied => format!("{cause}: set option backup-user to a user with role root"),
        FailureKind::Store if store.starts_with('/') => message.clone(),
        FailureKind::Store => {
            let endpoint = Service::of(store).endpoint();
            format!("{cause}; check the bucket and the application at {endpoint}")
        }
        FailureKind::Key if is_restore => {
            format!("{cause}; set option backup-identity to a secret with the matching private key")
        }
        FailureKind::Key => format!("{cause}; {}", super::keys::RECIPIENTS_REMEDY),
        FailureKind::Credentials | FailureKind::Other => {
            TERMS.iter().fold(message.clone(), |line, (its, ours)| line.replace(its, ours))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_follows_from_the_kind_of_error() {
        let explained = |kind: &str, is_restore| {
            let error =
                serde_json::json!({ "kind": kind, "cause": "why", "message": "why; see --line" });
            let stdout = format!("[]\n{{\"error\":{error}}}\n");
            QuoratectlError::of_failed(&stdout, String::new(), "s3://b", is_restore).to_string()
        };
        assert!(explained("denied", false).starts_with("why: set option backup-user"));
        assert!(explained("store", false).ends_with("the application at s3-credentials"));
        assert!(explained("key", true).starts_with("why; set option backup-identity"));
        assert!(explained("key", false).starts_with("why; set option backup-encrypt-to"));
        assert_eq!(explained("new", false), "why; see parameter line");
        let crash = QuoratectlError::of_failed("", "killed".to_owned(), "s3://b", false);
        assert_eq!(crash.to_string(), "killed");
    }
}
