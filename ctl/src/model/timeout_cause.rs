//! Classifies the last error of a call that timed out. [`CallError::Late`] holds that error only as text.

use client::{CallError, REFUSED};

/// Why the last attempt before a timeout failed.
pub enum TimeoutCause {
    /// The endpoint closed the connection, or sent a TLS alert.
    TlsRejected,
    /// A certificate failed verification.
    Certificate,
    /// The member sends its clients to the other members.
    Refused,
    /// The member responded with one of etcd's errors.
    Server,
    /// No response, or any other error.
    Unknown,
}

impl TimeoutCause {
    /// `why` is the error of the last attempt, or empty.
    pub fn of(why: &str) -> Self {
        // A rejected client certificate appears as either error, depending on whether the TLS alert is read before the
        // next write.
        if why.contains("broken pipe") || why.contains("fatal alert") {
            Self::TlsRejected
        } else if why.contains("certificate") {
            Self::Certificate
        } else if why.contains(REFUSED) {
            Self::Refused
        } else if why.starts_with("etcdserver: ") {
            Self::Server
        } else {
            Self::Unknown
        }
    }
}

/// Whether a call timed out because the member sends its clients to the other members. Unlike [`TimeoutCause::of`],
/// this check is not misled by a host name that contains `certificate`.
pub fn is_refused(error: &CallError) -> bool {
    matches!(error, CallError::Late(why) if why.contains(REFUSED))
}
