//! Errors of files and handshakes. Each message is one line: the problem, its location and the remedy.

use std::path::PathBuf;
#[cfg(feature = "connections")]
use std::time::Duration;

/// A file, an option or a request that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A certificate, key or CRL file is unreadable or invalid.
    #[error("{}: {why}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The problem and its remedy.
        why: String,
    },
    /// Options that contradict each other or name something unknown.
    #[error("{0}")]
    Options(String),
    /// PEM text handed in by the caller cannot be used, or a certificate cannot be made from it.
    #[error("{0}")]
    Material(String),
}

/// Why a handshake failed.
#[cfg(feature = "connections")]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HandshakeError {
    /// The peer did not complete the handshake in time.
    #[error("no TLS handshake within {after:?}")]
    TimedOut {
        /// The handshake timeout.
        after: Duration,
    },
    /// The peer's certificate is missing, fails verification, is revoked or has no allowed name.
    #[error("certificate refused: {why}")]
    Certificate {
        /// Why the certificate was rejected.
        why: String,
        /// The unverified subject of the client's certificate; set only on the server side.
        subject: Option<String>,
    },
    /// The peer rejected the handshake, for the given reason.
    #[error("TLS handshake rejected by the peer: {0}")]
    Refused(String),
    /// The peer did not send TLS, or shares no TLS version or cipher suite with this side.
    #[error("TLS handshake failed: {0}")]
    Protocol(String),
    /// The connection broke.
    #[error("connection lost during the TLS handshake: {0}")]
    Lost(String),
}
