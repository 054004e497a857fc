//! The supported signature algorithms: ring's, plus the ECDSA variants that ring lacks.

use rustls::SignatureScheme;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::SignatureVerificationAlgorithm;

use crate::ecdsa::{P256_SHA512, P384_SHA512, P521_SHA256, P521_SHA384, P521_SHA512};

type Algorithms = &'static [&'static dyn SignatureVerificationAlgorithm];

/// Extends ring's algorithms with the extra ECDSA variants. Leaks its allocations, so call it only once.
pub(crate) fn beyond(ring: WebPkiSupportedAlgorithms) -> WebPkiSupportedAlgorithms {
    let mut all = ring.all.to_vec();
    all.extend([P256_SHA512, P384_SHA512, P521_SHA256, P521_SHA384, P521_SHA512]);
    let mut mapping: Vec<_> =
        ring.mapping.iter().map(|(scheme, ring)| (*scheme, widened(*scheme, ring))).collect();
    // Listed last: before TLS 1.3, clients pick the first scheme for their key type regardless of curve, and ring
    // verifies the other schemes faster.
    const SHA512: Algorithms = &[P521_SHA512, P384_SHA512, P256_SHA512];
    mapping.push((SignatureScheme::ECDSA_NISTP521_SHA512, SHA512));
    WebPkiSupportedAlgorithms { all: all.leak(), mapping: mapping.leak() }
}

/// Adds P-521 to an ECDSA scheme. Before TLS 1.3 a scheme fixes the hash but not the curve; in TLS 1.3 only the
/// scheme's first algorithm is used.
fn widened(scheme: SignatureScheme, ring: Algorithms) -> Algorithms {
    let added = match scheme {
        SignatureScheme::ECDSA_NISTP256_SHA256 => P521_SHA256,
        SignatureScheme::ECDSA_NISTP384_SHA384 => P521_SHA384,
        _ => return ring,
    };
    [ring, &[added]].concat().leak()
}
