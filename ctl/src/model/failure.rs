//! Command errors: a one-line message with etcd's error text and a remedy, and etcdctl's exit code.

use std::io;

use api::Error as Known;
use client::password_change::NO_PASSWORD_USER;
use client::redact::hide_passwords;
use client::{CallError, Cause, CauseKind, SetupError};
use thiserror::Error;

/// Why a command failed.
///
/// A variant that holds only a string is a final message for the user, classified by its exit code. An error that a
/// caller must distinguish from others with the same exit code has its own variant.
#[derive(Debug, Error)]
pub enum Failure {
    /// The command's arguments are invalid.
    #[error("{0}")]
    Arguments(String),
    /// The requested feature or option is not supported.
    #[error("{0}")]
    Feature(String),
    /// The command's input is invalid or unreadable.
    #[error("{0}")]
    Input(String),
    /// Connecting or authenticating to the cluster failed.
    #[error("{0}")]
    Connection(String),
    /// The cluster rejected the user name or the password.
    #[error("{}", explained(.0))]
    LoginRejected(CallError),
    /// The operation was interrupted before it completed.
    #[error("{0}")]
    Interrupted(String),
    /// ssh reached the host, but an operation there failed or its response is invalid.
    #[error("{}", host_message(.host, .cause))]
    OnHost {
        /// The host, as messages name it.
        host: String,
        /// May contain passwords and control characters, which `Display` removes.
        cause: String,
    },
    /// A listed member has no client URL. The caller puts the member's name before the message.
    #[error("has never started")]
    MemberNeverStarted,
    /// A listed member does not respond. The caller puts the member's name before the message.
    #[error(
        "is unreachable at its client URL ({}); through a tunnel or NAT, pass --endpoints-only; otherwise start it",
        hide_passwords(&cause(.0))
    )]
    MemberUnreachable(CallError),
    /// Any other final message. No caller branches on this variant.
    #[error("{0}")]
    Other(String),
    /// A backup command failed.
    #[error(transparent)]
    Backup(backup::stores::Error),
    /// An RPC failed.
    #[error("{}", explained(.0))]
    Call(#[from] CallError),
    /// The output is closed or cannot be written.
    #[error("output: {0}")]
    Output(#[from] io::Error),
    /// A child process exited with this code.
    #[error("exit status {0}")]
    Child(i32),
    /// The error was already printed; only the exit code remains.
    #[error("")]
    AlreadyReported,
}

impl Failure {
    /// etcdctl's exit code.
    pub fn code(&self) -> i32 {
        match self {
            Self::OnHost { .. }
            | Self::MemberNeverStarted
            | Self::MemberUnreachable(_)
            | Self::Other(_)
            | Self::Backup(_)
            | Self::Call(_)
            | Self::AlreadyReported => 1,
            Self::Connection(_) | Self::LoginRejected(_) => 2,
            Self::Input(_) => 3,
            Self::Feature(_) => 4,
            Self::Interrupted(_) => 5,
            Self::Output(error) if error.kind() == io::ErrorKind::BrokenPipe => 141, // 128 + SIGPIPE
            Self::Output(_) => 6,
            Self::Child(code) => *code,
            Self::Arguments(_) => 128,
        }
    }

    /// Whether to print the error on stderr. A broken pipe is silent: the reader of stdout has read all it wants.
    pub fn should_print(&self) -> bool {
        match self {
            Self::AlreadyReported => false,
            Self::Output(error) => error.kind() != io::ErrorKind::BrokenPipe,
            _ => true,
        }
    }

    /// Wraps an RPC error that occurred while connecting or authenticating.
    pub fn while_connecting(error: &CallError) -> Self {
        if let CallError::Status { message, .. } = error
            && (message == Known::AuthFailed.text() || message == NO_PASSWORD_USER)
        {
            return Self::LoginRejected(error.clone());
        }
        Self::Connection(explained(error))
    }

    /// Wraps an RPC error that interrupted a longer operation.
    pub fn mid_operation(error: &CallError) -> Self {
        Self::Interrupted(explained(error))
    }
}

impl From<SetupError> for Failure {
    fn from(error: SetupError) -> Self {
        match error {
            SetupError::Call(error) => Self::Call(error),
            other => Self::Arguments(other.to_string()),
        }
    }
}

/// Whether the server does not know the method, as etcd does not know the Diagnostics service.
pub fn is_unsupported(error: &CallError) -> bool {
    const UNIMPLEMENTED: u32 = 12;
    matches!(error, CallError::Status { code: UNIMPLEMENTED, .. })
}

/// Formats an RPC error as etcdctl does, and appends a remedy if one is known.
pub fn explained(error: &CallError) -> String {
    if let CallError::Late(last) = error {
        let why = without_errno(&last.text);
        let comma = if why.is_empty() { "" } else { "; " };
        let remedy = connection_remedy(last.kind, &why);
        return CallError::Late(format!("{why}{comma}{remedy}").into()).to_string();
    }
    let text = plain(error);
    if let CallError::Transport(cause) = error
        && matches!(cause.kind, CauseKind::TlsRejected | CauseKind::Certificate)
    {
        return format!("{text} ({})", connection_remedy(cause.kind, &text));
    }
    match remedy(&text) {
        Some(remedy) => format!("{text} ({remedy})"),
        None => text,
    }
}

/// The remedy for a call that timed out or got no response. `why` is the error of its last attempt, or empty.
fn connection_remedy(kind: CauseKind, why: &str) -> &'static str {
    match kind {
        CauseKind::TlsRejected => {
            "does the endpoint use TLS or require a client certificate? See --cacert, --cert and --key"
        }
        CauseKind::Certificate => {
            "check --cacert, --cert and --key, and that a SAN of the member's certificate matches the endpoint"
        }
        CauseKind::Refused => {
            "the member cannot serve now, and sends its clients to the others: list all members in --endpoints"
        }
        CauseKind::Server => remedy(why).unwrap_or(
            "the member is reachable, but did not serve the request: see endpoint status",
        ),
        CauseKind::Unknown => "is the cluster running, and is --endpoints correct?",
    }
}

/// The remedy for one of etcd's errors.
fn remedy(text: &str) -> Option<&'static str> {
    // Some errors arrive with a prefix other than `etcdserver:`. With a path before it, `permission denied` is about a
    // file of the member.
    let is = |known: &Known| {
        let before = text.strip_suffix(known.text().trim_start_matches("etcdserver: "));
        before.is_some_and(|before| !before.contains('/'))
    };
    REMEDIES.iter().find(|(known, _)| is(known)).map(|(_, remedy)| *remedy)
}

/// Formats an RPC error as etcdctl does: etcd's named errors as their bare text, others with the gRPC code.
pub fn plain(error: &CallError) -> String {
    match error {
        CallError::Status { code, message } if has_name(*code, message) => message.clone(),
        CallError::Status { code, message } => {
            let name = CODES.get(*code as usize).unwrap_or(&"Unknown");
            format!("rpc error: code = {name} desc = {message}")
        }
        CallError::Transport(why) => {
            format!("rpc error: code = Unavailable desc = {}", without_errno(&why.text))
        }
        CallError::Late(why) => CallError::Late(without_errno(&why.text).into()).to_string(),
        CallError::Reply(_) => error.to_string(),
    }
}

/// As [`plain`], but for a timeout returns only the underlying cause, if known.
pub fn cause(error: &CallError) -> String {
    match error {
        CallError::Late(why) if !why.text.is_empty() => without_errno(&why.text),
        _ => plain(error),
    }
}

/// As [`plain`], but without the cause of a timeout, so that scripts can compare the text with etcd's.
pub fn bare(error: &CallError) -> String {
    match error {
        CallError::Late(_) => CallError::Late(Cause::default()).to_string(),
        _ => plain(error),
    }
}

/// Whether etcd's Go client maps this error to a named one. It matches by text, and names few errors with code
/// `Unknown`.
fn has_name(code: u32, message: &str) -> bool {
    const UNKNOWN: u32 = 2;
    let known = || (0..).map_while(Known::from_table_index).any(|error| error.text() == message);
    match code {
        UNKNOWN => {
            let named = [Known::MemberNotEnoughStarted, Known::TooManyRequests];
            named.iter().any(|error| error.text() == message)
        }
        _ => known(),
    }
}

/// Strips the `(os error N)` suffix from an error message.
pub fn without_errno(text: &str) -> String {
    text.split(" (os error").next().unwrap_or(text).to_owned()
}

fn host_message(host: &str, cause: &str) -> String {
    printable(&format!("{host}: {cause}"))
}

/// Text from a host, without passwords and the characters that control a terminal.
pub fn printable(text: &str) -> String {
    let text = hide_passwords(text);
    text.chars().filter(|letter| *letter == '\n' || !letter.is_control()).collect()
}

/// gRPC's codes as Go writes them.
const CODES: [&str; 17] = [
    "OK",
    "Canceled",
    "Unknown",
    "InvalidArgument",
    "DeadlineExceeded",
    "NotFound",
    "AlreadyExists",
    "PermissionDenied",
    "ResourceExhausted",
    "FailedPrecondition",
    "Aborted",
    "OutOfRange",
    "Unimplemented",
    "Internal",
    "Unavailable",
    "DataLoss",
    "Unauthenticated",
];

const REMEDIES: [(Known, &str); 16] = [
    (Known::UserEmpty, "authentication is enabled: pass --user NAME[:PASSWORD]"),
    (Known::AuthFailed, "see --user and --password"),
    (Known::PermissionDenied, "use another --user, or grant this user a role with the permission"),
    (Known::RootUserNotExist, "run user add root first, or auth enable --create-root"),
    (
        Known::NoSpace,
        "delete keys and compact; the alarm clears itself (on etcd, also: defrag, alarm disarm)",
    ),
    (Known::Compacted, "use a revision at or after the last compaction"),
    (Known::NoLeader, "a quorum of members must be running: see endpoint status --cluster"),
    (Known::LeaseNotFound, "it has expired or was revoked: see lease list"),
    (Known::MemberNotFound, "see member list"),
    (Known::BadLeaderTransferee, "pass the ID of another voting member: see member list"),
    (Known::MemberNotEnoughStarted, "start the previously added members first"),
    (Known::Unhealthy, "try again when all members are connected"),
    (Known::LearnerNotReady, "try again when the learner has caught up"),
    (Known::NotSupportedForLearner, "add a voting member to --endpoints"),
    (Known::RequestTooLarge, "see the members' --max-request-bytes"),
    (Known::DuplicateKey, "a transaction may modify each key only once"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_errors_are_printed_bare_and_others_with_their_code() {
        let status = |code, message: &str| CallError::Status { code, message: message.to_owned() };
        let text = "etcdserver: member not found";
        assert_eq!(plain(&status(5, text)), text);
        assert_eq!(explained(&status(5, text)), format!("{text} (see member list)"));
        let unnamed = plain(&status(2, "auth: user name is empty"));
        assert_eq!(unnamed, "rpc error: code = Unknown desc = auth: user name is empty");
    }

    #[test]
    fn connection_that_tls_has_ended_names_the_certificate_flags() {
        let lost =
            |kind| explained(&CallError::Transport(Cause { kind, text: "broken pipe".to_owned() }));
        assert!(lost(CauseKind::TlsRejected).ends_with("See --cacert, --cert and --key)"));
        assert!(lost(CauseKind::Unknown).ends_with("desc = broken pipe"));
    }

    #[test]
    fn a_remedy_names_the_actual_cause() {
        for (kind, why, expected) in [
            (CauseKind::Certificate, "a:1: invalid peer certificate: UnknownIssuer", "--cacert"),
            (CauseKind::Server, Known::NoLeader.text(), "a quorum of members"),
            (CauseKind::Server, Known::NotSupportedForLearner.text(), "a voting member"),
            (CauseKind::Server, "etcdserver: request timed out", "the member is reachable"),
        ] {
            let text = explained(&CallError::Late(Cause { kind, text: why.to_owned() }));
            assert!(text.contains(expected) && !text.contains("is the cluster running"), "{text}");
        }
        let file =
            CallError::Status { code: 2, message: "open d/db.tmp: permission denied".to_owned() };
        assert_eq!(explained(&file), plain(&file));
    }

    #[test]
    fn only_etcds_two_login_errors_are_a_rejected_login() {
        let is_rejected = |message: &str| {
            let error = CallError::Status { code: 2, message: message.to_owned() };
            matches!(Failure::while_connecting(&error), Failure::LoginRejected(_))
        };
        assert!(is_rejected(Known::AuthFailed.text()));
        assert!(is_rejected(NO_PASSWORD_USER));
        assert!(!is_rejected("proxy authentication failed"));
    }

    #[test]
    fn a_host_error_is_printed_without_control_characters() {
        let failure = Failure::OnHost { host: "a".to_owned(), cause: "disk\x07 full".to_owned() };
        assert_eq!(failure.to_string(), "a: disk full");
        assert_eq!(failure.code(), 1);
    }

    #[test]
    fn timeout_error_includes_its_cause() {
        let late = CallError::Late("a:1: Connection refused (os error 111)".into());
        let text = explained(&late);
        assert!(text.starts_with("context deadline exceeded (a:1: Connection refused; "), "{text}");
    }
}
