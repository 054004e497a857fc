//! Errors as JSON, for programs that run `quoratectl`: the charm and `quorate boot`.

use api::Error as Known;
use backup::stores::Error;
use client::redact::hide_passwords;
use json_types::quoratectl::{FailureKind, FailureReport, ReportedFailure};
use serde_json::{Value, json};

use crate::model::failure::Failure;

/// If this variable is `json`, a failing command also prints its error as the last line of stdout, and
/// `snapshot restore` its warnings.
pub const FORMAT_VARIABLE: &str = "QUORATECTL_ERROR_FORMAT";

/// The errors of a user that is unknown or lacks a permission.
///
/// etcd identifies these errors by their fixed texts. The whole message is searched because not every denial is a
/// `CallError`: a canceled watch has only a reason, and commands that add context keep only the error's text.
const DENIED: [Known; 4] =
    [Known::UserNotFound, Known::UserEmpty, Known::PermissionDenied, Known::AuthFailed];

/// The line to print on stdout for `failure`, if the caller has asked for one.
pub fn requested(failure: &Failure) -> Option<String> {
    is_requested().then(|| report(failure).to_string())
}

/// Whether the caller has asked for errors and warnings in JSON.
pub fn is_requested() -> bool {
    std::env::var_os(FORMAT_VARIABLE).is_some_and(|format| format == "json")
}

/// `cause` is `message` without the remedy, unless the kind is `other`. A caller with other settings adds its own.
fn report(failure: &Failure) -> Value {
    let message = failure.to_string();
    let denied = DENIED.iter().map(Known::text).find(|text| message.contains(text));
    let (kind, cause) = match (failure, denied) {
        (Failure::Backup(Error::Store(problem)), _) => (FailureKind::Store, &*problem.cause),
        (Failure::Backup(Error::Credentials(problem)), _) => {
            (FailureKind::Credentials, &*problem.cause)
        }
        (Failure::Backup(Error::Key(problem)), _) => (FailureKind::Key, &*problem.cause),
        (_, Some(text)) => (FailureKind::Denied, text),
        _ => (FailureKind::Other, &*message),
    };
    let [cause, message] = [cause, &message].map(|text| hide_passwords(text).into_owned());
    json!(FailureReport { error: ReportedFailure { cause, kind, message } })
}

#[cfg(test)]
mod tests {
    use backup::stores::Problem;
    use client::CallError;

    use super::*;

    #[test]
    fn a_report_separates_the_cause_from_the_remedy() {
        let key = Error::Key(Problem { cause: "no key".to_owned(), remedy: "pass one" });
        let expected = json!({ "kind": "key", "cause": "no key", "message": "no key; pass one" });
        assert_eq!(report(&key.into())["error"], expected);
        let denied = CallError::Status { code: 7, message: Known::PermissionDenied.text().into() };
        let denied = report(&Error::Cluster(denied).into());
        assert_eq!(denied["error"]["kind"], "denied");
        assert_eq!(denied["error"]["cause"], "etcdserver: permission denied");
    }

    #[test]
    fn a_denial_is_recognized_without_a_grpc_status() {
        let text = Known::PermissionDenied.text();
        let canceled_watch = Failure::Backup(Error::Other(text.to_owned()));
        assert_eq!(report(&canceled_watch)["error"]["kind"], "denied");
        let with_context = Failure::Other(format!("cannot read the prefix: {text}"));
        assert_eq!(report(&with_context)["error"]["kind"], "denied");
        let file = Failure::Other("open db: permission denied".to_owned());
        assert_eq!(report(&file)["error"]["kind"], "other");
    }
}
