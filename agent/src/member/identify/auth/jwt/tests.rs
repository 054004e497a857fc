//! Keys of every kind, as OpenSSL writes them. The keys under testdata were made for these tests.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use api::Error;
use tempfile::TempDir;

use super::{JwtTokens, KeyError, VERIFY_ONLY};
use crate::config::{JwtAlgorithm as Algorithm, JwtSettings};

fn data(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/member/identify/auth/jwt/testdata").join(name)
}

fn settings(
    algorithm: Algorithm,
    public: Option<PathBuf>,
    private: Option<PathBuf>,
) -> JwtSettings {
    let ttl = Duration::from_secs(300);
    JwtSettings { algorithm, public_key: public, private_key: private, ttl }
}

fn tokens(algorithm: Algorithm, public: &str, private: &str) -> Arc<JwtTokens> {
    let path = |name: &str| (!name.is_empty()).then(|| data(name));
    let settings = settings(algorithm, path(public), path(private));
    Arc::new(JwtTokens::new(settings).expect("usable keys"))
}

fn refusal(algorithm: Algorithm, public: &str, private: &str) -> KeyError {
    let path = |name: &str| (!name.is_empty()).then(|| data(name));
    let made = JwtTokens::new(settings(algorithm, path(public), path(private)));
    made.err().expect("unusable keys")
}

#[tokio::test]
async fn public_key_alone_verifies_tokens_of_every_algorithm() {
    let rsa = [
        Algorithm::RS256,
        Algorithm::RS384,
        Algorithm::RS512,
        Algorithm::PS256,
        Algorithm::PS384,
        Algorithm::PS512,
    ];
    let kinds = rsa.into_iter().flat_map(|algorithm| {
        ["rsa.pem", "rsa-pkcs1.pem"].map(|private| (algorithm, "rsa.pub.pem", private))
    });
    let others = [
        (Algorithm::RS256, "rsa.crt.pem", "rsa.pem"),
        (Algorithm::ES256, "p256.pub.pem", "p256-sec1.pem"),
        (Algorithm::ES384, "p384.pub.pem", "p384.pem"),
        (Algorithm::ES384, "p384.pub.pem", "p384-sec1.pem"),
        (Algorithm::ES512, "p521.pub.pem", "p521.pem"),
        (Algorithm::ES512, "p521.pub.pem", "p521-sec1.pem"),
        (Algorithm::EdDSA, "ed25519.pub.pem", "ed25519.pem"),
    ];
    for (algorithm, public, private) in kinds.chain(others) {
        for signing in [tokens(algorithm, public, private), tokens(algorithm, "", private)] {
            let token = signing.issue("alice", 7).expect("signed");
            for reading in [&signing, &tokens(algorithm, public, "")] {
                // The second time it comes from memory.
                for _ in 0..2 {
                    let claims = reading.read(&token).await.expect("verifies");
                    assert_eq!((&*claims.user, claims.revision), ("alice", 7), "{algorithm:?}");
                }
            }
        }
    }
}

/// Each line has an algorithm, the file with its verification key, and a token that PyJWT signed.
#[tokio::test]
async fn tokens_of_another_library_verify_with_every_algorithm() {
    let lines = text("pyjwt-tokens.txt");
    assert_eq!(lines.lines().count(), 13);
    for line in lines.lines() {
        let [name, key, token] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let algorithm = Algorithm::parse(name).expect("a known algorithm");
        let tokens = if algorithm.is_hmac() {
            tokens(algorithm, "", key)
        } else {
            tokens(algorithm, key, "")
        };
        assert_eq!(&*tokens.read(token).await.expect(name).user, "alice");
        // Three spaces before the claims leave them valid JSON.
        let changed = token.replacen(".eyJ", ".ICAgeyJ", 1);
        assert_eq!(tokens.read(&changed).await, None, "{name}");
    }
}

#[tokio::test]
async fn header_must_name_the_configured_algorithm() {
    let tokens = tokens(Algorithm::EdDSA, "", "ed25519.pem");
    let generation = tokens.generation.read().clone();
    let key = generation.keys.signing.as_ref().expect("a signing key");
    let claims = serde_json::json!({"username": "a", "revision": 1});
    for (named, is_valid) in [(Algorithm::ES256, false), (Algorithm::EdDSA, true)] {
        let token = super::compact::encode(named, &claims, key).expect("signed");
        assert_eq!(tokens.read(&token).await.is_some(), is_valid, "{named:?}");
    }
}

#[tokio::test]
async fn a_shared_secret_signs_and_verifies() {
    for algorithm in [Algorithm::HS256, Algorithm::HS384, Algorithm::HS512] {
        let tokens = tokens(algorithm, "", "ed25519.pem");
        let token = tokens.issue("alice", 7).expect("signed");
        assert_eq!(tokens.read(&token).await.expect("verifies").revision, 7);
    }
    let nothing = TempDir::new().expect("a directory").path().join("empty");
    assert!(JwtTokens::new(settings(Algorithm::HS256, None, Some(nothing))).is_err());
}

#[tokio::test]
async fn a_member_with_a_public_key_only_verifies() {
    let verifying = tokens(Algorithm::RS256, "rsa.pub.pem", "");
    assert_eq!(verifying.issue("alice", 1), Err(Error::Unknown(VERIFY_ONLY.to_owned())));
}

#[tokio::test]
async fn token_signed_with_another_key_or_algorithm_is_rejected() {
    let tokens_of = tokens;
    let tokens = tokens_of(Algorithm::RS256, "rsa.pub.pem", "rsa.pem");
    let token = tokens.issue("alice", 1).expect("signed");
    let other_key = tokens_of(Algorithm::RS256, "", "other-rsa.pem");
    assert_eq!(other_key.read(&token).await, None);
    let other_algorithm = tokens_of(Algorithm::RS512, "rsa.pub.pem", "rsa.pem");
    assert_eq!(other_algorithm.read(&token).await, None);
    // Algorithm confusion: if the public key were accepted as an HMAC secret, anyone could sign.
    let forged = tokens_of(Algorithm::HS256, "", "rsa.pub.pem").issue("root", 99).expect("signed");
    assert_eq!(tokens.read(&forged).await, None);
    let (message, _) = token.rsplit_once('.').expect("three parts");
    let none = "eyJhbGciOiJub25lIiwidHlwIjoiSldUIn0";
    let payload = message.split_once('.').expect("two parts").1;
    for broken in ["", ".", "..", message, &format!("{message}."), &format!("{none}.{payload}.")] {
        assert_eq!(tokens.read(broken).await, None, "{broken}");
    }
    assert_eq!(tokens.read(&"x".repeat(super::TOKEN_BYTES_MAX + 1)).await, None);
}

#[tokio::test]
async fn token_expires() {
    let tokens = tokens(Algorithm::EdDSA, "", "ed25519.pem");
    let sign = |claims: serde_json::Value| {
        let generation = tokens.generation.read();
        let key = generation.keys.signing.as_ref().expect("a signing key");
        super::compact::encode(Algorithm::EdDSA, &claims, key).expect("signed")
    };
    let past = sign(serde_json::json!({"username": "a", "revision": 1, "exp": super::now_s() - 1}));
    assert_eq!(tokens.read(&past).await, None);
    let not_yet = super::now_s() + 1000;
    let early = sign(serde_json::json!({"username": "a", "revision": 1, "nbf": not_yet}));
    assert_eq!(tokens.read(&early).await, None);
    for without in [serde_json::json!({"revision": 1}), serde_json::json!({"username": "a"})] {
        assert_eq!(tokens.read(&sign(without)).await, None);
    }
    for time in [serde_json::json!(null), serde_json::json!("never"), serde_json::json!(-1)] {
        for claim in ["exp", "nbf"] {
            let token = sign(serde_json::json!({"username": "a", "revision": 1, claim: time}));
            assert_eq!(tokens.read(&token).await, None, "{claim}: {time}");
        }
    }
    // etcd's library does not require `exp`, and parses every number as a float.
    let endless = sign(serde_json::json!({"username": "a", "revision": 3.0}));
    assert_eq!(tokens.read(&endless).await.expect("verifies").revision, 3);
    // Cached claims expire too.
    let claims = super::VerifiedClaims {
        user: "a".into(),
        revision: 1,
        ends_s: Some(super::now_s()),
        is_awaited: false,
    };
    tokens.generation.read().remember("remembered", &claims, 0);
    assert_eq!(tokens.read("remembered").await, None);
}

#[test]
fn verified_token_cache_is_bounded() {
    let tokens = tokens(Algorithm::EdDSA, "", "ed25519.pem");
    let generation = tokens.generation.read().clone();
    let claims = |ends_s| super::VerifiedClaims {
        user: "a".into(),
        revision: 1,
        ends_s: Some(ends_s),
        is_awaited: false,
    };
    for number in 0..super::VERIFIED_MAX {
        generation.remember(&number.to_string(), &claims(if number == 0 { 99 } else { 5 }), 1);
    }
    generation.remember("next", &claims(99), 10);
    assert_eq!(generation.verified.read().len(), 2, "only unexpired tokens stay cached");
    for number in 0..super::VERIFIED_MAX {
        generation.remember(&format!("more {number}"), &claims(99), 10);
    }
    assert!(generation.verified.read().len() <= super::VERIFIED_MAX);
}

#[test]
fn key_file_errors_name_the_path() {
    for (error, part) in [
        (refusal(Algorithm::RS256, "", "none.pem"), "none.pem"),
        (refusal(Algorithm::RS256, "rsa.pub.pem", "other-rsa.pem"), "matches none"),
        (refusal(Algorithm::RS256, "p256.pub.pem", ""), "not for RS256"),
        (refusal(Algorithm::ES256, "p384.pub.pem", ""), "not for ES256"),
        (refusal(Algorithm::ES256, "", "p384.pem"), "no private key for ES256"),
        (refusal(Algorithm::ES512, "p384.pub.pem", ""), "not for ES512"),
        (refusal(Algorithm::ES512, "", "p384-sec1.pem"), "no private key for ES512"),
        (refusal(Algorithm::EdDSA, "rsa.pub.pem", ""), "not for EdDSA"),
        (refusal(Algorithm::RS256, "", "rsa.pub.pem"), "no private key in PEM format"),
        (refusal(Algorithm::RS256, "rsa.pem", ""), "no public key in PEM format"),
        (refusal(Algorithm::RS256, "p256.pub.pem", ""), "at line 1"),
    ] {
        let text = error.to_string();
        assert!(text.contains(part) && !text.contains('\n'), "{text}");
    }
}

fn text(name: &str) -> String {
    std::fs::read_to_string(data(name)).expect("readable")
}

/// A member whose key files stand in a directory of their own.
struct Rotating {
    directory: TempDir,
    tokens: Arc<JwtTokens>,
}

impl Rotating {
    fn start() -> Self {
        let directory = TempDir::new().expect("a directory");
        let (public, private) = (directory.path().join("pub"), directory.path().join("priv"));
        std::fs::copy(data("rsa.pub.pem"), &public).expect("copied");
        std::fs::copy(data("rsa.pem"), &private).expect("copied");
        let settings = settings(Algorithm::RS256, Some(public), Some(private));
        let tokens = Arc::new(JwtTokens::new(settings).expect("usable keys"));
        Self { directory, tokens }
    }

    fn write(&self, public: &[&str], private: &str) {
        self.write_public(&public.iter().map(|name| text(name)).collect::<String>());
        std::fs::copy(data(private), self.directory.path().join("priv")).expect("copied");
        self.tokens.reload();
    }

    fn write_public(&self, text: &str) {
        std::fs::write(self.directory.path().join("pub"), text).expect("written");
    }
}

#[tokio::test]
async fn key_rotation_accepts_tokens_of_old_and_new_key() {
    let member = Rotating::start();
    let old = member.tokens.issue("alice", 1).expect("signed");
    member.write(&["rsa.pub.pem", "other-rsa.pub.pem"], "rsa.pem");
    member.write(&["rsa.pub.pem", "other-rsa.pub.pem"], "other-rsa.pem");
    let new = member.tokens.issue("alice", 2).expect("signed");
    assert_eq!(member.tokens.read(&old).await.expect("still verifies").revision, 1);
    assert_eq!(member.tokens.read(&new).await.expect("verifies").revision, 2);
    member.write(&["other-rsa.pub.pem"], "other-rsa.pem");
    assert_eq!(member.tokens.read(&old).await, None, "cached tokens are dropped too");
    assert_eq!(member.tokens.read(&new).await.expect("verifies").revision, 2);
}

/// Regression: the second key was silently lost if the first file lacked a final newline or the second
/// began with a byte-order mark.
#[tokio::test]
async fn all_keys_in_a_concatenated_file_verify() {
    let theirs = tokens(Algorithm::RS256, "", "other-rsa.pem").issue("alice", 1).expect("signed");
    let (one, other) = (text("rsa.pub.pem"), text("other-rsa.pub.pem"));
    for public in [format!("{}{other}", one.trim_end()), format!("{one}\u{feff}{other}")] {
        let member = Rotating::start();
        member.write_public(&public);
        member.tokens.reload();
        assert!(member.tokens.read(&theirs).await.is_some(), "{public}");
        assert!(member.tokens.read(&member.tokens.issue("a", 1).expect("signed")).await.is_some());
    }
}

/// Without a file of public keys they follow from the private ones.
#[tokio::test]
async fn previous_private_key_still_verifies_but_no_longer_signs() {
    let directory = TempDir::new().expect("a directory");
    let both = directory.path().join("priv");
    std::fs::write(&both, text("rsa.pem") + &text("other-rsa.pem")).expect("written");
    let member = JwtTokens::new(settings(Algorithm::RS256, None, Some(both))).expect("usable keys");
    let member = Arc::new(member);
    let (one, other) = (tokens(Algorithm::RS256, "", "rsa.pem"), "other-rsa.pem");
    let other = tokens(Algorithm::RS256, "", other).issue("alice", 1).expect("signed");
    assert!(member.read(&other).await.is_some());
    assert!(one.read(&member.issue("alice", 1).expect("signed")).await.is_some());
}

#[tokio::test]
async fn invalid_key_files_leave_the_loaded_keys_unchanged() {
    let member = Rotating::start();
    let token = member.tokens.issue("alice", 1).expect("signed");
    std::fs::write(member.directory.path().join("pub"), "half a file").expect("written");
    member.tokens.reload();
    assert!(member.tokens.read(&token).await.is_some());
    std::fs::remove_file(member.directory.path().join("priv")).expect("removed");
    member.tokens.reload();
    assert!(member.tokens.issue("alice", 1).is_ok());
}

#[tokio::test]
async fn failed_verification_triggers_a_rate_limited_key_reload() {
    let member = Rotating::start();
    let theirs = tokens(Algorithm::RS256, "", "other-rsa.pem").issue("alice", 1).expect("signed");
    let changed = std::fs::read(data("other-rsa.pub.pem")).expect("readable");
    std::fs::copy(data("other-rsa.pem"), member.directory.path().join("priv")).expect("copied");
    std::fs::write(member.directory.path().join("pub"), changed).expect("written");
    // The member read its key files a moment ago, so the reload is rate-limited.
    assert!(!member.tokens.begin_reload(super::RELOAD_AGAIN_AFTER));
    assert_eq!(member.tokens.read(&theirs).await, None);
    let waited = std::time::Instant::now();
    while member.tokens.read(&theirs).await.is_none() {
        assert!(waited.elapsed() < Duration::from_secs(20), "the key files are reloaded");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
