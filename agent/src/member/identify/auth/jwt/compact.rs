//! The compact form of a signed token (RFC 7515, section 7.1): header, claims and signature in base64url, joined by dots.
//!
//! The `jsonwebtoken` crate cannot name ES512, which etcd supports (decision 0009).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::algorithm::{SigningKey, VerifyingKey};
use crate::config::JwtAlgorithm;

/// The only header field that is read. Like etcd, a member ignores the others.
#[derive(Deserialize)]
struct Header {
    alg: String,
}

/// Signs `claims`. `None` if the cryptography library fails.
pub(super) fn encode(
    algorithm: JwtAlgorithm,
    claims: &impl Serialize,
    key: &SigningKey,
) -> Option<String> {
    let header = URL_SAFE_NO_PAD.encode(format!(r#"{{"typ":"JWT","alg":"{}"}}"#, algorithm.name()));
    let claims = URL_SAFE_NO_PAD.encode(serde_json::to_vec(claims).ok()?);
    let message = format!("{header}.{claims}");
    let signature = URL_SAFE_NO_PAD.encode(key.sign(message.as_bytes())?);
    Some(format!("{message}.{signature}"))
}

/// Returns the claims if one of `keys` signed the token and its header names `algorithm`. Nothing in the token selects
/// a key or an algorithm, and no JSON is parsed before the signature is verified.
pub(super) fn decode<T: DeserializeOwned>(
    algorithm: JwtAlgorithm,
    token: &str,
    keys: &[VerifyingKey],
) -> Option<T> {
    let (message, signature) = token.rsplit_once('.')?;
    let (header, claims) = message.split_once('.')?;
    let signature = URL_SAFE_NO_PAD.decode(signature).ok()?;
    if !keys.iter().any(|key| key.verifies(message.as_bytes(), &signature)) {
        return None;
    }
    if json::<Header>(header)?.alg != algorithm.name() {
        return None;
    }
    json(claims)
}

fn json<T: DeserializeOwned>(part: &str) -> Option<T> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}
