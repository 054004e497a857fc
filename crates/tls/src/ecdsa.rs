//! Verifies the ECDSA signatures that ring does not support: curve P-521, which etcd uses for its self-signed
//! certificates, and SHA-512, which many setup guides choose for their CAs.
//!
//! Verification handles no secrets, so this code need not be constant-time.

use p521::ecdsa::signature::hazmat::PrehashVerifier;
use rustls::pki_types::{
    AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id,
};
use sha2::{Digest, Sha256, Sha384, Sha512};

pub(crate) static P256_SHA512: &dyn SignatureVerificationAlgorithm =
    &Ecdsa(alg_id::ECDSA_P256, alg_id::ECDSA_SHA512, p256::<Sha512>);
pub(crate) static P384_SHA512: &dyn SignatureVerificationAlgorithm =
    &Ecdsa(alg_id::ECDSA_P384, alg_id::ECDSA_SHA512, p384::<Sha512>);
/// OpenSSL defaults to SHA-256 for every curve.
pub(crate) static P521_SHA256: &dyn SignatureVerificationAlgorithm =
    &Ecdsa(alg_id::ECDSA_P521, alg_id::ECDSA_SHA256, p521::<Sha256>);
pub(crate) static P521_SHA384: &dyn SignatureVerificationAlgorithm =
    &Ecdsa(alg_id::ECDSA_P521, alg_id::ECDSA_SHA384, p521::<Sha384>);
pub(crate) static P521_SHA512: &dyn SignatureVerificationAlgorithm =
    &Ecdsa(alg_id::ECDSA_P521, alg_id::ECDSA_SHA512, p521::<Sha512>);

/// The key algorithm, the signature algorithm, and a verification function of (key, message, signature).
#[derive(Debug)]
struct Ecdsa(AlgorithmIdentifier, AlgorithmIdentifier, fn(&[u8], &[u8], &[u8]) -> bool);

/// Defines the verification function for one curve. The curves' crates all use the same type names.
macro_rules! verifier {
    ($curve:ident) => {
        fn $curve<D: Digest>(key: &[u8], message: &[u8], signature: &[u8]) -> bool {
            use $curve::ecdsa::{Signature, VerifyingKey};
            let key = VerifyingKey::from_sec1_bytes(key).ok();
            let read = key.zip(Signature::from_der(signature).ok());
            read.is_some_and(|(key, signature)| {
                key.verify_prehash(&D::digest(message), &signature).is_ok()
            })
        }
    };
}

verifier!(p256);
verifier!(p384);
verifier!(p521);

impl SignatureVerificationAlgorithm for Ecdsa {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        let Self(.., verifies) = self;
        if verifies(public_key, message, signature) { Ok(()) } else { Err(InvalidSignature) }
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.0
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.1
    }
}
