//! Why an attempt of a call failed.

use std::fmt;

use tls::HandshakeError;

/// Follows the server's address in the error of a call that the server declined to process.
pub const REFUSED: &str = "refused the request";

/// The cause of a transport error or a timeout. A cause converted from a string is [`CauseKind::Unknown`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cause {
    /// The class of the error, for choosing a remedy.
    pub kind: CauseKind,
    /// The message for the user. Empty if a call timed out before any attempt failed.
    pub text: String,
}

/// The classes of failed attempts that have different remedies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CauseKind {
    /// The endpoint closed the connection, or sent a TLS alert after the handshake.
    TlsRejected,
    /// A certificate failed verification.
    Certificate,
    /// The member sends its clients to the other members.
    Refused,
    /// The member responded with one of etcd's errors.
    Server,
    /// No response, or any other error.
    #[default]
    Unknown,
}

impl Cause {
    pub(crate) fn of_handshake(address: &impl fmt::Display, error: &HandshakeError) -> Self {
        let kind = match error {
            HandshakeError::Certificate { .. } => CauseKind::Certificate,
            HandshakeError::Refused(alert) => CauseKind::of_connection_error(alert),
            HandshakeError::TimedOut { .. }
            | HandshakeError::Protocol(_)
            | HandshakeError::Lost(_) => CauseKind::Unknown,
        };
        Self { kind, text: format!("{address}: {error}") }
    }

    pub(crate) fn of_http2(error: &h2::Error) -> Self {
        let text = error.to_string();
        Self { kind: CauseKind::of_connection_error(&text), text }
    }

    /// A proxy relays a member's refusal, or its own connection error, only in the message of a gRPC status.
    pub(crate) fn of_status(message: &str) -> Self {
        let kind = if message.contains(REFUSED) {
            CauseKind::Refused
        } else if message.starts_with("etcdserver: ") {
            CauseKind::Server
        } else {
            CauseKind::of_connection_error(message)
        };
        Self { kind, text: message.to_owned() }
    }
}

impl CauseKind {
    /// Classifies an error that has lost its type: h2 and [`HandshakeError::Refused`] keep only the text of a TLS
    /// alert, and a proxy relays only the text of its connection error.
    fn of_connection_error(text: &str) -> Self {
        // A rejected client certificate appears as either error, depending on whether the TLS alert is read before the
        // next write.
        if text.contains("broken pipe") || text.contains("fatal alert") {
            Self::TlsRejected
        } else if text.contains("certificate") {
            Self::Certificate
        } else {
            Self::Unknown
        }
    }
}

impl From<String> for Cause {
    fn from(text: String) -> Self {
        Self { kind: CauseKind::Unknown, text }
    }
}

impl From<&str> for Cause {
    fn from(text: &str) -> Self {
        Self::from(text.to_owned())
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_name_does_not_affect_the_kind_of_a_handshake_error() {
        let kind = |error: HandshakeError| Cause::of_handshake(&"certificate:1", &error).kind;
        assert_eq!(kind(HandshakeError::Lost("eof".to_owned())), CauseKind::Unknown);
        let invalid_host = HandshakeError::Protocol("certificate..a is no host name".to_owned());
        assert_eq!(kind(invalid_host), CauseKind::Unknown);
        let expired = HandshakeError::Certificate { why: "expired".to_owned(), subject: None };
        assert_eq!(kind(expired), CauseKind::Certificate);
    }

    #[test]
    fn a_status_from_a_member_or_a_proxy_is_classified() {
        for (message, kind) in [
            ("etcdserver: no leader", CauseKind::Server),
            ("certificate:1 refused the request: GOAWAY", CauseKind::Refused),
            ("a:1: received fatal alert: UnknownCA", CauseKind::TlsRejected),
            ("no member is reachable: a:1", CauseKind::Unknown),
        ] {
            assert_eq!(Cause::of_status(message).kind, kind, "{message}");
        }
    }
}
