//! Cache of verified passwords: a fast HMAC of each, under a random key that exists only in this process.

use std::collections::HashMap;

use aws_lc_rs::hmac;
use rand::Rng;
use zeroize::Zeroizing;

use super::password::Password;

/// Maximum number of cached users. An evicted user pays for a full bcrypt comparison again.
const USERS_MAX: usize = 10_000;

/// The last verified password of each user, as an HMAC over the stored hash and the password. The hash
/// contains the salt, so equal passwords get different digests, and a changed hash never matches.
pub(super) struct PasswordCache {
    key: hmac::Key,
    users: HashMap<Box<str>, CachedPassword>,
}

struct CachedPassword {
    hash: Box<str>,
    digest: hmac::Tag,
}

impl Default for PasswordCache {
    fn default() -> Self {
        Self { key: random_key(), users: HashMap::new() }
    }
}

impl PasswordCache {
    /// Whether this password was verified against this hash before. On a miss the caller must still run
    /// bcrypt, so that a rejection takes as long for a cached user as for any other.
    pub(super) fn knows(&mut self, user: &str, hash: &str, password: &Password) -> bool {
        match self.users.get(user) {
            None => false,
            Some(right) if *right.hash != *hash => {
                self.users.remove(user);
                false
            }
            Some(right) => {
                let message = message(hash, password);
                hmac::verify(&self.key, &message, right.digest.as_ref()).is_ok()
            }
        }
    }

    /// Caches a verified password.
    pub(super) fn remember(&mut self, user: &str, hash: &str, password: &Password) {
        if self.users.len() >= USERS_MAX
            && !self.users.contains_key(user)
            && let Some(other) = self.users.keys().next().cloned()
        {
            self.users.remove(&other);
        }
        let digest = hmac::sign(&self.key, &message(hash, password));
        self.users.insert(user.into(), CachedPassword { hash: hash.into(), digest });
    }
}

/// An HMAC key that exists only in this process.
pub(super) fn random_key() -> hmac::Key {
    let mut key = Zeroizing::new([0; 32]);
    rand::rng().fill_bytes(key.as_mut());
    hmac::Key::new(hmac::HMAC_SHA256, key.as_ref())
}

fn message(hash: &str, password: &Password) -> Zeroizing<Vec<u8>> {
    let password = password.expose();
    let mut message = Zeroizing::new(Vec::with_capacity(hash.len() + 1 + password.len()));
    message.extend_from_slice(hash.as_bytes());
    // A hash contains no zero byte, so this separator is unambiguous.
    message.push(0);
    message.extend_from_slice(password);
    message
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(text: &str) -> Password {
        Password::new(text.to_owned())
    }

    #[test]
    fn cache_hit_requires_same_password_and_same_hash() {
        let mut verified = PasswordCache::default();
        verified.remember("u", "hash", &password("secret"));
        assert!(verified.knows("u", "hash", &password("secret")));
        assert!(!verified.knows("u", "hash", &password("other")));
        assert!(!verified.knows("v", "hash", &password("secret")));
        assert!(!verified.knows("u", "another", &password("secret")));
        assert!(!verified.knows("u", "hash", &password("secret")), "dropped with the old hash");
    }

    #[test]
    fn password_cache_is_bounded() {
        let mut verified = PasswordCache::default();
        for number in 0..=USERS_MAX {
            verified.remember(&number.to_string(), "hash", &password("secret"));
        }
        assert_eq!(verified.users.len(), USERS_MAX);
        assert!(verified.knows(&USERS_MAX.to_string(), "hash", &password("secret")));
    }
}
