//! The handshake timeout, and readable messages for handshake failures.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use rustls::{AlertDescription, Error as TlsError};
use tokio::time::timeout;

use crate::HandshakeError;
use crate::facts::subject;
use crate::provider::rustls_error;
use crate::trust::Untrusted;
use crate::verifier::words;

tokio::task_local! {
    /// The subject of the certificate that this handshake rejected. rustls errors do not include it.
    static REFUSED: Cell<Option<String>>;
}

impl HandshakeError {
    /// Whether this side rejected the peer's certificate because it, or one of its issuers, has expired.
    pub fn is_expired(&self) -> bool {
        matches!(self, Self::Certificate { why, .. } if *why == Untrusted::Expired.to_string())
    }
}

/// Records a rejected certificate's subject for the handshake's error.
pub(crate) fn note_refused(certificate: &[u8]) {
    // The task-local is unset outside a handshake, where the subject is not needed.
    let _ = REFUSED.try_with(|refused| refused.set(subject(certificate)));
}

/// Waits for a handshake, but not longer than `limit`.
pub(crate) async fn within<T>(
    limit: Duration,
    handshake: impl Future<Output = io::Result<T>>,
) -> Result<T, HandshakeError> {
    let ending = async {
        match timeout(limit, handshake).await {
            Ok(Ok(stream)) => Ok(stream),
            Ok(Err(error)) => Err(reason(&error)),
            Err(_) => Err(HandshakeError::TimedOut { after: limit }),
        }
    };
    REFUSED.scope(Cell::default(), ending).await
}

fn reason(error: &io::Error) -> HandshakeError {
    match rustls_error(error) {
        Some(TlsError::InvalidCertificate(why)) => {
            HandshakeError::Certificate { why: words(why), subject: REFUSED.with(Cell::take) }
        }
        Some(TlsError::NoCertificatesPresented) => HandshakeError::Certificate {
            why: "no certificate was presented".to_owned(),
            subject: None,
        },
        Some(TlsError::AlertReceived(alert)) => HandshakeError::Refused(describe_alert(*alert)),
        Some(other) => HandshakeError::Protocol(other.to_string()),
        None => HandshakeError::Lost(error.to_string()),
    }
}

/// Explains common TLS alerts; other alerts are reported by name.
fn describe_alert(alert: AlertDescription) -> String {
    use AlertDescription as A;
    match alert {
        A::CertificateRequired => "the peer requires a client certificate".to_owned(),
        A::UnknownCA => "the peer does not trust the CA of our certificate".to_owned(),
        A::CertificateExpired => "our certificate has expired".to_owned(),
        A::CertificateRevoked => "our certificate is revoked".to_owned(),
        A::BadCertificate | A::CertificateUnknown | A::UnsupportedCertificate => {
            "the peer does not accept our certificate".to_owned()
        }
        A::ProtocolVersion => "no TLS version in common".to_owned(),
        A::NoApplicationProtocol => "no application protocol (ALPN) in common".to_owned(),
        other => format!("alert {other:?}"),
    }
}
