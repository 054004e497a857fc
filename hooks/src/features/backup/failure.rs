//! Turns quoratectl's JSON error into a message whose remedy is in Juju's terms.

use serde::Deserialize;

use super::bucket::Service;

/// Commands and flags that quoratectl's messages about the choice of a backup mention, and their Juju equivalents.
const TERMS: [(&str, &str); 2] =
    [("backup list", "action list-backups"), ("--line", "parameter line")];

#[derive(Deserialize)]
struct Report {
    error: Reported,
}

#[derive(Deserialize)]
struct Reported {
    kind: Kind,
    /// The message without quoratectl's remedy.
    cause: String,
    message: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Denied,
    Store,
    Key,
    #[serde(other)]
    Other,
}

/// The message for a command that failed with this `stdout`; `None` if it reported no error, as after a crash.
pub(crate) fn explain(stdout: &str, store: &str, is_restore: bool) -> Option<String> {
    let Reported { kind, cause, message } = reported(stdout)?;
    let remedy = match kind {
        Kind::Denied => {
            return Some(format!("{cause}: set option backup-user to a user with role root"));
        }
        Kind::Store if store.starts_with('/') => return Some(message),
        Kind::Store => {
            let endpoint = Service::of(store).endpoint();
            return Some(format!("{cause}; check the bucket and the application at {endpoint}"));
        }
        Kind::Key if is_restore => {
            "set option backup-identity to a secret with the matching private key"
        }
        Kind::Key => super::keys::RECIPIENTS_REMEDY,
        Kind::Other => {
            return Some(TERMS.iter().fold(message, |line, (its, ours)| line.replace(its, ours)));
        }
    };
    Some(format!("{cause}; {remedy}"))
}

/// True if the member rejected the user or its permissions.
pub(super) fn is_denied(stdout: &str) -> bool {
    reported(stdout).is_some_and(|error| matches!(error.kind, Kind::Denied))
}

fn reported(stdout: &str) -> Option<Reported> {
    Some(serde_json::from_str::<Report>(stdout.lines().last()?).ok()?.error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_follows_from_the_kind_of_error() {
        let explained = |kind: &str, is_restore| {
            let error =
                serde_json::json!({ "kind": kind, "cause": "why", "message": "why; see --line" });
            explain(&format!("[]\n{{\"error\":{error}}}\n"), "s3://b", is_restore).unwrap()
        };
        assert!(explained("denied", false).starts_with("why: set option backup-user"));
        assert!(explained("store", false).ends_with("the application at s3-credentials"));
        assert!(explained("key", true).starts_with("why; set option backup-identity"));
        assert!(explained("key", false).starts_with("why; set option backup-encrypt-to"));
        assert_eq!(explained("new", false), "why; see parameter line");
        assert_eq!(explain("", "s3://b", false), None);
    }
}
