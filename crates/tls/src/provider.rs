//! The one provider of cryptography: ring (docs/design/decisions/0009).

use std::sync::{Arc, LazyLock};

use rustls::crypto::CryptoProvider;

static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
    #[allow(deprecated, reason = "ring has no post-quantum key exchange; see decision 0009")]
    let provider = rustls::crypto::ring::default_provider();
    #[cfg(feature = "curves")]
    let provider = CryptoProvider {
        signature_verification_algorithms: crate::signatures::beyond(
            provider.signature_verification_algorithms,
        ),
        ..provider
    };
    Arc::new(provider)
});

/// The crypto provider that this whole crate uses.
pub(crate) fn provider() -> &'static Arc<CryptoProvider> {
    &PROVIDER
}

/// Installs ring as the process-wide default provider, for libraries that use the default (reqwest). Does nothing if
/// one is already installed.
pub fn install_provider() {
    // Fails only if the process already has a provider, which then stays in use.
    let _ = CryptoProvider::clone(provider()).install_default();
}

/// Whether this error, or what caused it, is a certificate that does not verify, rather than a
/// connection that failed.
pub fn is_certificate_error(error: &(dyn std::error::Error + 'static)) -> bool {
    matches!(rustls_error(error), Some(rustls::Error::InvalidCertificate(_)))
}

/// Finds the first rustls error in a chain of causes. `io::Error::source` skips the wrapped error and returns that
/// error's source, so I/O errors are unwrapped with `get_ref` instead.
pub(crate) fn rustls_error<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> Option<&'a rustls::Error> {
    let mut cause = Some(error);
    while let Some(inner) = cause {
        if let Some(found) = inner.downcast_ref() {
            return Some(found);
        }
        let wrapped = inner.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref);
        cause = wrapped.map_or_else(|| inner.source(), |wrapped| Some(wrapped));
    }
    None
}

#[cfg(test)]
mod tests {
    use std::io;

    use rustls::{CertificateError, Error};

    use super::*;

    #[test]
    fn certificate_errors_are_distinguished_from_connection_errors() {
        let refused = Error::InvalidCertificate(CertificateError::Expired);
        assert!(is_certificate_error(&refused));
        assert!(is_certificate_error(&io::Error::other(refused.clone())));
        assert!(is_certificate_error(&io::Error::other(io::Error::other(refused))));
        assert!(!is_certificate_error(&io::Error::other(Error::HandshakeNotComplete)));
        assert!(!is_certificate_error(&io::Error::from(io::ErrorKind::ConnectionReset)));
    }
}
