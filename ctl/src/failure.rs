//! What went wrong: one line in etcd's own words, what to do about it, and etcdctl's exit code.

use std::io;

use api::Error as Known;
use client::{CallError, SetupError};
use thiserror::Error;

/// Why a command did not do what it was told.
#[derive(Debug, Error)]
pub enum Failure {
    /// The words of the command line are not what the command takes.
    #[error("{0}")]
    Arguments(String),
    /// What was asked for does not exist.
    #[error("{0}")]
    Feature(String),
    /// What came on stdin cannot be read.
    #[error("{0}")]
    Input(String),
    /// Nobody let us in.
    #[error("{0}")]
    Connection(String),
    /// It ended before it was done.
    #[error("{0}")]
    Interrupted(String),
    /// Anything else.
    #[error("{0}")]
    Other(String),
    /// A call failed.
    #[error("{}", explained(.0))]
    Call(#[from] CallError),
    /// Nobody reads our output, or it cannot be written.
    #[error("output: {0}")]
    Output(#[from] io::Error),
    /// A program that was started ended with this.
    #[error("exit status {0}")]
    Child(i32),
    /// Everything was said before.
    #[error("")]
    Said,
}

impl Failure {
    /// etcdctl's exit code.
    pub fn code(&self) -> i32 {
        match self {
            Self::Other(_) | Self::Call(_) | Self::Said => 1,
            Self::Connection(_) => 2,
            Self::Input(_) => 3,
            Self::Feature(_) => 4,
            Self::Interrupted(_) => 5,
            Self::Output(error) if error.kind() == io::ErrorKind::BrokenPipe => 141, // as SIGPIPE ends others
            Self::Output(_) => 6,
            Self::Child(code) => *code,
            Self::Arguments(_) => 128,
        }
    }

    /// Whether it is to be said on stderr. Who closes our stdout has read enough.
    pub fn is_to_be_said(&self) -> bool {
        match self {
            Self::Said => false,
            Self::Output(error) => error.kind() != io::ErrorKind::BrokenPipe,
            _ => true,
        }
    }

    /// A call that failed before there was anything to ask: nobody was let in.
    pub fn at_the_door(error: &CallError) -> Self {
        Self::Connection(explained(error))
    }

    /// A call that failed in the middle of something longer.
    pub fn on_the_way(error: &CallError) -> Self {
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

/// What a call failed with as etcdctl says it, and what to do.
pub fn explained(error: &CallError) -> String {
    if let CallError::Late(why) = error {
        let why = without_number(why);
        let comma = if why.is_empty() { "" } else { "; " };
        // A refused certificate shows as either, by whether the alert is read before the next write.
        let remedy = match why.contains("broken pipe") || why.contains("fatal alert") {
            true => "does it speak TLS, or want a certificate? See --cacert, --cert and --key",
            false => "is the cluster running, and --endpoints right?",
        };
        return CallError::Late(format!("{why}{comma}{remedy}")).to_string();
    }
    let text = plain(error);
    // Some come under the name of another part of etcd.
    let is = |known: &Known| text.ends_with(known.text().trim_start_matches("etcdserver: "));
    match REMEDIES.iter().find(|(known, _)| is(known)) {
        Some((_, remedy)) => format!("{text} ({remedy})"),
        None => text,
    }
}

/// What a call failed with as etcdctl says it: the bare text of errors that etcd has a name for.
pub fn plain(error: &CallError) -> String {
    match error {
        CallError::Status { code, message } if has_name(*code, message) => message.clone(),
        CallError::Status { code, message } => {
            let name = CODES.get(*code as usize).unwrap_or(&"Unknown");
            format!("rpc error: code = {name} desc = {message}")
        }
        CallError::Transport(text) => {
            format!("rpc error: code = Unavailable desc = {}", without_number(text))
        }
        CallError::Late(text) => CallError::Late(without_number(text)).to_string(),
        CallError::Reply(_) => error.to_string(),
    }
}

/// As [`plain`], but of a call that had no answer in time only what was in its way.
pub fn cause(error: &CallError) -> String {
    match error {
        CallError::Late(why) if !why.is_empty() => without_number(why),
        _ => plain(error),
    }
}

/// As [`plain`], without what we add to etcd's words: for programs to compare.
pub fn bare(error: &CallError) -> String {
    match error {
        CallError::Late(_) => CallError::Late(String::new()).to_string(),
        _ => plain(error),
    }
}

/// etcd's client knows errors by their text. Most that come as `Unknown` have no name there.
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

/// A system's error without its number, which nobody looks up.
pub fn without_number(text: &str) -> String {
    text.split(" (os error").next().unwrap_or(text).to_owned()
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

const REMEDIES: [(Known, &str); 15] = [
    (Known::UserEmpty, "authentication is on: give --user NAME[:PASSWORD]"),
    (Known::AuthFailed, "see --user and --password"),
    (Known::PermissionDenied, "ask as another user, or have a role granted"),
    (Known::RootUserNotExist, "first: user add root"),
    (Known::NoSpace, "compaction and defrag make room, then: alarm disarm"),
    (Known::Compacted, "the history begins later: give a newer revision"),
    (Known::NoLeader, "a majority of the members must run: see endpoint status --cluster"),
    (Known::LeaseNotFound, "it has expired or was revoked: see lease list"),
    (Known::MemberNotFound, "see member list"),
    (Known::BadLeaderTransferee, "give the id of another member that votes: see member list"),
    (Known::MemberNotEnoughStarted, "start the members that were added before"),
    (Known::Unhealthy, "try again when all members are connected"),
    (Known::LearnerNotReady, "try again when it has caught up"),
    (Known::RequestTooLarge, "see --max-request-bytes of the members"),
    (Known::DuplicateKey, "a transaction changes each key once"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_with_a_name_are_said_bare_and_others_with_their_code() {
        let status = |code, message: &str| CallError::Status { code, message: message.to_owned() };
        let text = "etcdserver: member not found";
        assert_eq!(plain(&status(5, text)), text);
        assert_eq!(explained(&status(5, text)), format!("{text} (see member list)"));
        let unnamed = plain(&status(2, "auth: user name is empty"));
        assert_eq!(unnamed, "rpc error: code = Unknown desc = auth: user name is empty");
    }

    #[test]
    fn who_came_too_late_is_told_why() {
        let late = CallError::Late("a:1: Connection refused (os error 111)".to_owned());
        let text = explained(&late);
        assert!(text.starts_with("context deadline exceeded (a:1: Connection refused; "), "{text}");
    }
}
