//! The one provider of cryptography: aws-lc-rs (docs/design/decisions/0009).

use std::sync::{Arc, LazyLock};

use rustls::CipherSuite;
use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::default_provider;

/// The key types that error messages recommend.
pub(crate) const KEY_TYPES: &str =
    "ECDSA P-256, P-384 or P-521, Ed25519, or RSA of 2048 to 8192 bits";

/// Prefers the key exchange X25519MLKEM768, as a client and as a server. As a client, offers AES-128-GCM first, as
/// etcd does: it takes 10 rounds for each block, and AES-256 takes 14. A server follows its client's order.
static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
    let mut provider = default_provider();
    provider
        .cipher_suites
        .sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
});

/// The crypto provider that this whole crate uses.
pub(crate) fn provider() -> &'static Arc<CryptoProvider> {
    &PROVIDER
}

/// Installs aws-lc-rs as the process-wide default provider, for libraries that use the default (reqwest). Does nothing if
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
