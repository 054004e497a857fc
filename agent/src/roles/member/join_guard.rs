//! The proof of a password with which a member joins a cluster whose clients need credentials.
//!
//! A proof is an HMAC of a challenge and the request. Its key is the password's bcrypt digest, which the store has for
//! root. A member derives the keys of its own passwords once, so no caller can make it run bcrypt again.
//! The format is in docs/design/formats/peer.md.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use aws_lc_rs::hmac;
use bcrypt::{HashParts, Version};
use bytes::Bytes;
use futures::future::BoxFuture;
use host::task::spawn_blocking;
use raft::JoinGuard;
use store::{ROOT, SharedStore};
use tokio::sync::Mutex;

use super::peer_trust;
use crate::config::{Config, RootPassword};
use crate::services::v2;

/// Keeps a proof from being valid in another protocol.
const LABEL: &[u8] = b"quorate join proof 1";

const NONCE_BYTES: usize = 32;
const SALT_BYTES: usize = 16;
const MAC_BYTES: usize = 32;

/// The digest at the end of a bcrypt hash.
const DIGEST_CHARS: usize = 31;

/// A challenge has one setting for the member's own passwords, and one for root's stored hash.
const SETTINGS_MAX: usize = 2;

/// A proof has a MAC for each setting with each of two passwords.
const MACS_MAX: usize = 2 * SETTINGS_MAX;

/// Derived keys that are kept: enough for the challenges of seven members.
const KEYS_MAX: usize = 32;

/// The costs that a process accepts in a challenge, besides those up to its own `--bcrypt-cost`. A lower cost would let a
/// false seed guess the password faster, and a higher one would occupy a CPU for seconds.
const COSTS: RangeInclusive<u32> = 10..=12;

/// Demands, makes and checks proofs by this member's settings.
#[derive(Debug)]
pub(super) struct PasswordGuard {
    admits_without_proof: bool,
    /// The settings close the client port, whatever the store says.
    is_closed: bool,
    costs: RangeInclusive<u32>,
    /// The salt for this member's own passwords, drawn at the first challenge.
    salt: OnceLock<[u8; SALT_BYTES]>,
    /// Locked while a thread reads the files or runs bcrypt, so that callers occupy at most one thread.
    passwords: Arc<Mutex<OwnPasswords>>,
}

impl PasswordGuard {
    pub(super) fn new(config: &Config) -> Self {
        let auth = &config.auth;
        let passwords = OwnPasswords {
            root: auth.root_password.clone(),
            join_file: auth.join_password_file.clone(),
            keys: VecDeque::new(),
            complaint: None,
        };
        Self {
            admits_without_proof: auth.admits_without_proof,
            is_closed: auth.root_password.is_some()
                || peer_trust::clients_need_certificates(config),
            costs: auth.bcrypt_cost.min(*COSTS.start())..=auth.bcrypt_cost.max(*COSTS.end()),
            salt: OnceLock::new(),
            passwords: Arc::new(Mutex::new(passwords)),
        }
    }

    fn own_setting(&self) -> HashSetting {
        HashSetting { cost: *self.costs.start(), salt: *self.salt.get_or_init(rand::random) }
    }

    /// The keys of this member's passwords under each of `settings`. A cancelled call still keeps them for the next.
    async fn own_keys(&self, settings: Vec<HashSetting>) -> Vec<hmac::Key> {
        let mut passwords = self.passwords.clone().lock_owned().await;
        spawn_blocking(move || passwords.keys(&settings)).await.unwrap_or_default()
    }
}

impl JoinGuard for PasswordGuard {
    fn demands_proof(&self, store: &SharedStore) -> bool {
        let is_closed = self.is_closed || store.auth_is_enabled() || v2::auth::is_enabled_in(store);
        is_closed && !self.admits_without_proof
    }

    fn challenge(&self, store: &SharedStore) -> Bytes {
        let mut challenge = Vec::from(rand::random::<[u8; NONCE_BYTES]>());
        let of_root = root_hash(store).as_ref().map(HashSetting::of);
        for setting in [self.own_setting()].into_iter().chain(of_root) {
            challenge.push(u8::try_from(setting.cost).unwrap_or(u8::MAX));
            challenge.extend(setting.salt);
        }
        challenge.into()
    }

    fn prove<'a>(&'a self, challenge: &'a [u8], request: &'a [u8]) -> BoxFuture<'a, Bytes> {
        Box::pin(async move {
            let mut settings = HashSetting::all_in(challenge);
            settings.retain(|setting| self.costs.contains(&setting.cost));
            let (message, mut proof) = (message(challenge, request), Vec::new());
            for key in self.own_keys(settings).await {
                proof.extend(hmac::sign(&key, &message).as_ref());
            }
            proof.into()
        })
    }

    fn verify<'a>(
        &'a self,
        store: &'a SharedStore,
        challenge: &'a [u8],
        request: &'a [u8],
        proof: &'a [u8],
    ) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let mut keys = self.own_keys(vec![self.own_setting()]).await;
            keys.extend(root_hash(store).as_ref().map(key_of));
            let message = message(challenge, request);
            let is_valid =
                |mac: &[u8]| keys.iter().any(|key| hmac::verify(key, &message, mac).is_ok());
            proof.chunks(MAC_BYTES).take(MACS_MAX).any(is_valid)
        })
    }
}

/// bcrypt's parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct HashSetting {
    cost: u32,
    salt: [u8; SALT_BYTES],
}

impl HashSetting {
    fn of(hash: &HashParts) -> Self {
        Self { cost: hash.get_cost(), salt: hash.get_salt_raw() }
    }

    fn all_in(challenge: &[u8]) -> Vec<Self> {
        let listed = challenge.get(NONCE_BYTES..).unwrap_or_default();
        let (settings, _) = listed.as_chunks::<{ 1 + SALT_BYTES }>();
        let settings = settings.iter().take(SETTINGS_MAX);
        settings.map(|&[cost, salt @ ..]| Self { cost: cost.into(), salt }).collect()
    }
}

/// The passwords in this member's settings, and the keys derived from them.
#[derive(Debug)]
struct OwnPasswords {
    root: Option<RootPassword>,
    join_file: Option<PathBuf>,
    /// The oldest first.
    keys: VecDeque<(RootPassword, HashSetting, hmac::Key)>,
    /// The last problem with `join_file` that was logged.
    complaint: Option<String>,
}

impl OwnPasswords {
    /// Blocks.
    fn keys(&mut self, settings: &[HashSetting]) -> Vec<hmac::Key> {
        let mut keys = Vec::new();
        for password in self.read() {
            keys.extend(settings.iter().filter_map(|setting| self.key(&password, *setting)));
        }
        keys
    }

    /// The passwords as their files have them now.
    fn read(&mut self) -> Vec<RootPassword> {
        let root = self.root.clone().map(|at_start| at_start.clone().reread().unwrap_or(at_start));
        let in_file = self.join_file.clone().map(RootPassword::read).transpose();
        let complaint = in_file.as_ref().err().map(ToString::to_string);
        if let Some(reason) = &complaint
            && complaint != self.complaint
        {
            tracing::warn!(reason, "cannot use --join-password-file");
        }
        self.complaint = complaint;
        root.into_iter().chain(in_file.ok().flatten()).collect()
    }

    fn key(&mut self, password: &RootPassword, setting: HashSetting) -> Option<hmac::Key> {
        let derived = self.keys.iter().find(|(of, with, _)| of == password && *with == setting);
        if let Some((.., key)) = derived {
            return Some(key.clone());
        }
        let hash = bcrypt::hash_with_salt(password.expose(), setting.cost, setting.salt).ok()?;
        if self.keys.len() == KEYS_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back((password.clone(), setting, key_of(&hash)));
        Some(key_of(&hash))
    }
}

/// The stored hash of the root user who may add members: v3's while v3 authentication is on, otherwise v2's.
fn root_hash(store: &SharedStore) -> Option<HashParts> {
    if !store.auth_is_enabled() {
        return v2::auth::enabled_root(store)?.password.parse().ok();
    }
    let root = store.read(|store| store.auth().user(ROOT).cloned())?;
    if root.no_password {
        return None;
    }
    str::from_utf8(&root.password.0).ok()?.parse().ok()
}

fn key_of(hash: &HashParts) -> hmac::Key {
    let text = hash.format_for_version(Version::TwoA);
    hmac::Key::new(hmac::HMAC_SHA256, &text.as_bytes()[text.len() - DIGEST_CHARS..])
}

fn message(challenge: &[u8], request: &[u8]) -> Vec<u8> {
    [LABEL, &(challenge.len() as u64).to_le_bytes(), challenge, request].concat()
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::tests::client::{TestMember, config};

    /// A guard whose `--join-password-file` is the file `password` in the returned directory.
    fn guard(password: &str, cost: u32) -> (PasswordGuard, TempDir) {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("password");
        std::fs::write(&file, password).expect("writable");
        let flags =
            [format!("--join-password-file={}", file.display()), format!("--bcrypt-cost={cost}")];
        (PasswordGuard::new(&config(directory.path(), &[&flags[0], &flags[1]])), directory)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn proof_is_valid_for_one_challenge_one_request_and_the_current_password() {
        let test = TestMember::start(&[]).await;
        let store = test.running.node().store().clone();
        let ((member, directory), (joining, _kept)) = (guard("secret", 4), guard("secret\n", 4));
        let (challenge, later) = (member.challenge(&store), member.challenge(&store));
        let proof = joining.prove(&challenge, b"request").await;

        assert!(member.verify(&store, &challenge, b"request", &proof).await);
        assert!(!member.verify(&store, &later, b"request", &proof).await);
        assert!(!member.verify(&store, &challenge, b"another", &proof).await);
        for length in 0..proof.len() {
            assert!(!member.verify(&store, &challenge, b"request", &proof[..length]).await);
        }
        assert_eq!(member.passwords.lock().await.keys.len(), 1, "callers cause no further hash");

        for changed in ["changed", ""] {
            std::fs::write(directory.path().join("password"), changed).expect("writable");
            assert!(!member.verify(&store, &challenge, b"request", &proof).await);
        }
        drop(store);
        test.running.stop().await;
    }

    #[tokio::test]
    async fn challenge_with_a_cost_out_of_range_gets_no_proof() {
        let (joining, _kept) = guard("secret", 10);
        for cost in [0, 4, 9, 13, 31, u8::MAX] {
            let challenge = [&[0; NONCE_BYTES][..], &[cost], &[0; SALT_BYTES]].concat();
            assert!(joining.prove(&challenge, b"request").await.is_empty(), "{cost}");
        }
        assert!(joining.prove(b"short", b"request").await.is_empty());
    }
}
