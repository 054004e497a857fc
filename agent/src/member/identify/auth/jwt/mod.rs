//! Signed tokens (JWT). Verifying one takes only the public key, so they are valid on every member and
//! across restarts, and need no stored state.
//!
//! Keys can be rotated at runtime: the files are reloaded periodically while tokens are in use, and
//! immediately when a token fails verification. The public key file may hold several keys; all of them
//! verify.

mod algorithm;
mod compact;
mod error;
mod keys;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use parking_lot::RwLock;
use serde::{Deserialize, Deserializer, Serialize};
use tokio::time::Instant;

pub use self::error::{KeyError, KeyFileError};
use self::keys::{Files, Keys};
use crate::config::JwtSettings;

/// While tokens are in use the files are read again this often.
const RELOAD_EVERY: Duration = Duration::from_secs(5);

/// Minimum interval between reloads triggered by tokens that fail verification.
const RELOAD_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Capacity of the cache of verified tokens.
const VERIFIED_MAX: usize = 16_384;

/// Longer tokens are rejected without parsing.
const TOKEN_BYTES_MAX: usize = 8 * 1024;

/// etcd's text (gRPC code `Unknown`) for a member without a signing key.
const VERIFY_ONLY: &str = "token signing attempted with verify-only key";

/// JWT claims, with etcd's field names.
#[derive(Serialize)]
struct Claims<'a> {
    username: &'a str,
    revision: u64,
    /// Seconds since 1970.
    exp: u64,
}

/// As [`Claims`], for tokens from any issuer that has the key. etcd parses every number as a float.
#[derive(Deserialize)]
struct ForeignClaims {
    username: String,
    revision: f64,
    #[serde(default, deserialize_with = "seconds")]
    exp: Option<u64>,
    #[serde(default, deserialize_with = "seconds")]
    nbf: Option<u64>,
}

/// Parses a time claim. The claim may be absent, but a token with `null` or a negative time is invalid.
fn seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    match f64::deserialize(deserializer)? {
        seconds if seconds >= 0.0 => Ok(Some(seconds as u64)),
        _ => Err(serde::de::Error::custom("a negative time")),
    }
}

/// The claims of a verified token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedClaims {
    /// The user.
    pub user: Arc<str>,
    /// The auth revision at which the token was made.
    pub revision: u64,
    /// Expiry in seconds since the Unix epoch; `None` if the token never expires.
    ends_s: Option<u64>,
    /// See [`JwtTokens::awaited`].
    pub is_awaited: bool,
}

/// One loaded version of the key files, with the cache of tokens that its keys have verified.
struct Generation {
    files: Files,
    keys: Keys,
    verified: RwLock<HashMap<Box<str>, VerifiedClaims>>,
}

/// Issues and verifies JWTs.
pub struct JwtTokens {
    settings: JwtSettings,
    generation: RwLock<Arc<Generation>>,
    started: Instant,
    /// When the files were last read, milliseconds after the start.
    looked_ms: AtomicU64,
}

impl JwtTokens {
    /// Reads the keys.
    ///
    /// # Errors
    /// One line that says which file or option is wrong.
    pub fn new(settings: JwtSettings) -> Result<Self, KeyError> {
        let files = Files::read(&settings)?;
        let keys = Keys::parse(&settings, &files)?;
        Ok(Self {
            settings,
            generation: RwLock::new(Arc::new(Generation::new(files, keys))),
            started: Instant::now(),
            looked_ms: AtomicU64::new(0),
        })
    }

    /// Issues a token for a user who authenticated at auth revision `revision`.
    ///
    /// # Errors
    /// `Unknown` with etcd's text on a member that has no key to sign with.
    pub fn issue(self: &Arc<Self>, user: &str, revision: u64) -> Result<String, Error> {
        self.reload_if_due();
        let generation = self.generation.read().clone();
        let Some(key) = &generation.keys.signing else {
            return Err(Error::Unknown(VERIFY_ONLY.to_owned()));
        };
        let exp = now_s().saturating_add(self.settings.ttl.as_secs());
        let claims = Claims { username: user, revision, exp };
        compact::encode(self.settings.algorithm, &claims, key)
            .ok_or_else(|| Error::Internal("etcdserver: could not sign the token".to_owned()))
    }

    /// Returns the claims, or `None` if the token is invalid or expired. Reloads the key files
    /// (rate-limited) before rejecting a token.
    pub async fn read(self: &Arc<Self>, token: &str) -> Option<VerifiedClaims> {
        if let Some(claims) = self.read_now(token) {
            return Some(claims);
        }
        if !self.begin_reload(RELOAD_AGAIN_AFTER) {
            return None;
        }
        let this = self.clone();
        host::task::spawn_blocking(move || this.reload()).await.ok()?;
        self.verify(token)
    }

    /// As [`Self::read`], with the keys that are already loaded.
    pub fn read_now(self: &Arc<Self>, token: &str) -> Option<VerifiedClaims> {
        self.reload_if_due();
        self.verify(token)
    }

    /// Records that this member has tried to catch up with the token's auth revision. Cached with the
    /// token, because a key holder can put any revision in a token, even one that no member ever reaches.
    pub fn awaited(&self, token: &str) {
        let generation = self.generation.read().clone();
        if let Some(claims) = generation.verified.write().get_mut(token) {
            claims.is_awaited = true;
        }
    }

    fn verify(&self, token: &str) -> Option<VerifiedClaims> {
        if token.len() > TOKEN_BYTES_MAX {
            return None;
        }
        let generation = self.generation.read().clone();
        let now_s = now_s();
        let known = generation.verified.read().get(token).cloned();
        if let Some(claims) = known {
            return claims.holds_at(now_s).then_some(claims);
        }
        let claims = compact::decode(self.settings.algorithm, token, &generation.keys.verifying)?;
        let claims = VerifiedClaims::from_claims(claims, now_s)?;
        generation.remember(token, &claims, now_s);
        Some(claims)
    }

    /// Reloads the key files in the background if a reload is due.
    fn reload_if_due(self: &Arc<Self>) {
        if self.begin_reload(RELOAD_EVERY) {
            let this = self.clone();
            host::task::spawn_blocking(move || this.reload());
        }
    }

    /// Returns true to exactly one caller once `after` has passed since the last reload.
    fn begin_reload(&self, after: Duration) -> bool {
        let now_ms = self.started.elapsed().as_millis() as u64;
        let looked_ms = self.looked_ms.load(Ordering::Relaxed);
        now_ms.saturating_sub(looked_ms) >= after.as_millis() as u64
            && self
                .looked_ms
                .compare_exchange(looked_ms, now_ms, Ordering::Relaxed, Ordering::Relaxed)
                .is_ok()
    }

    /// Reloads the key files. Unusable keys are ignored, so a wrong or half-written file locks nobody out.
    fn reload(&self) {
        let loaded = Files::read(&self.settings).and_then(|files| {
            if files == self.generation.read().files {
                return Ok(None);
            }
            Keys::parse(&self.settings, &files).map(|keys| Some(Generation::new(files, keys)))
        });
        match loaded {
            Ok(None) => {}
            Ok(Some(generation)) => {
                let (verifying, signs) =
                    (generation.keys.verifying.len(), generation.keys.signing.is_some());
                *self.generation.write() = Arc::new(generation);
                tracing::info!(verifying, signs, "reloaded the JWT keys");
            }
            Err(error) => {
                tracing::warn!(%error, "cannot reload the JWT keys; the previous keys stay in use");
            }
        }
    }
}

impl Generation {
    fn new(files: Files, keys: Keys) -> Self {
        Self { files, keys, verified: RwLock::default() }
    }

    fn remember(&self, token: &str, claims: &VerifiedClaims, now_s: u64) {
        let mut verified = self.verified.write();
        if verified.len() >= VERIFIED_MAX {
            verified.retain(|_, claims| claims.holds_at(now_s));
            if verified.len() >= VERIFIED_MAX {
                verified.clear();
            }
        }
        verified.insert(token.into(), claims.clone());
    }
}

impl VerifiedClaims {
    /// `None` if the token is not valid at `now_s`. As in etcd, each time is checked only if the token has it.
    fn from_claims(claims: ForeignClaims, now_s: u64) -> Option<Self> {
        let has_begun = claims.nbf.is_none_or(|nbf| nbf <= now_s);
        // Float-to-integer casts saturate.
        let claims = Self {
            user: claims.username.into(),
            revision: claims.revision as u64,
            ends_s: claims.exp,
            is_awaited: false,
        };
        (has_begun && claims.holds_at(now_s)).then_some(claims)
    }

    fn holds_at(&self, now_s: u64) -> bool {
        self.ends_s.is_none_or(|ends_s| now_s < ends_s)
    }
}

fn now_s() -> u64 {
    host::unix_time_s()
}
