//! The JWT signature algorithms (RFC 7518, section 3, and RFC 8037), and signing and verifying with them.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    EcdsaKeyPair, EcdsaSigningAlgorithm, EcdsaVerificationAlgorithm, Ed25519KeyPair, KeyPair,
    RsaEncoding, RsaKeyPair, RsaParameters, UnparsedPublicKey, VerificationAlgorithm,
};
use aws_lc_rs::{hmac, signature};

use crate::config::JwtAlgorithm;

/// The primitives behind an algorithm's name.
enum Scheme {
    Hmac(hmac::Algorithm),
    Rsa(&'static dyn RsaEncoding, &'static RsaParameters),
    /// The last field is the length of an uncompressed point on the curve, in bytes.
    Ecdsa(&'static EcdsaSigningAlgorithm, &'static EcdsaVerificationAlgorithm, usize),
    Ed25519,
}

fn scheme(algorithm: JwtAlgorithm) -> Scheme {
    use JwtAlgorithm as Name;
    use Scheme::{Ecdsa, Ed25519, Hmac, Rsa};
    use signature as s;
    match algorithm {
        Name::HS256 => Hmac(hmac::HMAC_SHA256),
        Name::HS384 => Hmac(hmac::HMAC_SHA384),
        Name::HS512 => Hmac(hmac::HMAC_SHA512),
        Name::RS256 => Rsa(&s::RSA_PKCS1_SHA256, &s::RSA_PKCS1_2048_8192_SHA256),
        Name::RS384 => Rsa(&s::RSA_PKCS1_SHA384, &s::RSA_PKCS1_2048_8192_SHA384),
        Name::RS512 => Rsa(&s::RSA_PKCS1_SHA512, &s::RSA_PKCS1_2048_8192_SHA512),
        Name::PS256 => Rsa(&s::RSA_PSS_SHA256, &s::RSA_PSS_2048_8192_SHA256),
        Name::PS384 => Rsa(&s::RSA_PSS_SHA384, &s::RSA_PSS_2048_8192_SHA384),
        Name::PS512 => Rsa(&s::RSA_PSS_SHA512, &s::RSA_PSS_2048_8192_SHA512),
        Name::ES256 => Ecdsa(&s::ECDSA_P256_SHA256_FIXED_SIGNING, &s::ECDSA_P256_SHA256_FIXED, 65),
        Name::ES384 => Ecdsa(&s::ECDSA_P384_SHA384_FIXED_SIGNING, &s::ECDSA_P384_SHA384_FIXED, 97),
        Name::ES512 => Ecdsa(&s::ECDSA_P521_SHA512_FIXED_SIGNING, &s::ECDSA_P521_SHA512_FIXED, 133),
        Name::EdDSA => Ed25519,
    }
}

/// The HMAC key for `secret`, or `None` if the algorithm uses a key pair.
pub(super) fn shared_key(algorithm: JwtAlgorithm, secret: &[u8]) -> Option<hmac::Key> {
    match scheme(algorithm) {
        Scheme::Hmac(digest) => Some(hmac::Key::new(digest, secret)),
        _ => None,
    }
}

/// A key that signs tokens with one algorithm.
pub(super) enum SigningKey {
    Hmac(hmac::Key),
    Rsa(RsaKeyPair, &'static dyn RsaEncoding),
    Ecdsa(EcdsaKeyPair),
    Ed25519(Ed25519KeyPair),
}

impl SigningKey {
    /// Parses a private key in PKCS#8, PKCS#1 or SEC1, and returns it with its public key. `None` if the key is not for
    /// `algorithm`.
    pub(super) fn from_der(algorithm: JwtAlgorithm, der: &[u8]) -> Option<(Self, Vec<u8>)> {
        fn with_public<P: KeyPair>(
            pair: P,
            key: impl FnOnce(P) -> SigningKey,
        ) -> (SigningKey, Vec<u8>) {
            let public = pair.public_key().as_ref().to_vec();
            (key(pair), public)
        }
        Some(match scheme(algorithm) {
            Scheme::Hmac(_) => return None,
            Scheme::Rsa(padding, _) => {
                let pair = RsaKeyPair::from_pkcs8(der).or_else(|_| RsaKeyPair::from_der(der));
                with_public(pair.ok()?, |pair| Self::Rsa(pair, padding))
            }
            Scheme::Ecdsa(curve, ..) => {
                with_public(EcdsaKeyPair::from_private_key_der(curve, der).ok()?, Self::Ecdsa)
            }
            Scheme::Ed25519 => with_public(Ed25519KeyPair::from_pkcs8(der).ok()?, Self::Ed25519),
        })
    }

    /// The signature, or `None` if the cryptography library fails.
    pub(super) fn sign(&self, message: &[u8]) -> Option<Vec<u8>> {
        Some(match self {
            Self::Hmac(key) => hmac::sign(key, message).as_ref().to_vec(),
            Self::Rsa(pair, padding) => {
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(*padding, &SystemRandom::new(), message, &mut signature).ok()?;
                signature
            }
            Self::Ecdsa(pair) => pair.sign(&SystemRandom::new(), message).ok()?.as_ref().to_vec(),
            Self::Ed25519(pair) => pair.try_sign(message).ok()?.as_ref().to_vec(),
        })
    }
}

/// A key that verifies tokens with one algorithm, whichever algorithm a token names.
pub(super) enum VerifyingKey {
    Hmac(hmac::Key),
    Public(UnparsedPublicKey<Vec<u8>>),
}

impl VerifyingKey {
    /// Takes the key bits of a `SubjectPublicKeyInfo`. `None` if they do not have the shape that `algorithm` needs: a
    /// DER sequence for RSA, or a point of the curve's length.
    pub(super) fn from_public(algorithm: JwtAlgorithm, key: &[u8]) -> Option<Self> {
        const DER_SEQUENCE: u8 = 0x30;
        let verification: &'static dyn VerificationAlgorithm = match scheme(algorithm) {
            Scheme::Rsa(_, parameters) if key.first() == Some(&DER_SEQUENCE) => parameters,
            Scheme::Ecdsa(_, curve, point_bytes) if key.len() == point_bytes => curve,
            Scheme::Ed25519 if key.len() == signature::ED25519_PUBLIC_KEY_LEN => {
                &signature::ED25519
            }
            _ => return None,
        };
        Some(Self::Public(UnparsedPublicKey::new(verification, key.to_vec())))
    }

    pub(super) fn verifies(&self, message: &[u8], signature: &[u8]) -> bool {
        match self {
            Self::Hmac(key) => hmac::verify(key, message, signature).is_ok(),
            Self::Public(key) => key.verify(message, signature).is_ok(),
        }
    }
}
