//! Password hashing and verification with bcrypt. Timing does not reveal whether a user exists.
//!
//! A hash costs tens of milliseconds of CPU time by design. Hashes therefore run on blocking threads with
//! limited concurrency, and recently verified passwords are cached.

mod cache;
mod password;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api::Error;
use bcrypt::Version;
use parking_lot::Mutex;
use rand::Rng;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use self::cache::PasswordCache;
pub use self::password::Password;

/// bcrypt ignores bytes beyond this length.
const PASSWORD_BYTES_MAX: usize = 72;

/// Maximum number of requests queued for hashing; further ones are rejected.
const WAITING_MAX: usize = 1024;

/// Salt and hash that match no password: zeros in bcrypt's alphabet.
const DUMMY_HASH: &str = ".....................................................";

/// Go's error text, which etcd returns with gRPC code `Unknown`.
const TOO_LONG: &str = "bcrypt: password length exceeds 72 bytes";

/// Hashes and compares passwords.
pub struct Passwords {
    cost: u32,
    /// A hash for users that do not exist: comparing with it takes as long as with a real one.
    dummy_hash: Arc<str>,
    /// Limits hashing to half of the CPUs, leaving the rest for other work.
    places: Arc<Semaphore>,
    waiting: AtomicUsize,
    /// Held for a few microseconds, never while hashing.
    verified: Mutex<PasswordCache>,
}

impl Passwords {
    /// Hashes cost 2 to the power of `cost` rounds; from 4 to 31.
    pub fn new(cost: u32) -> Self {
        let processors = host::processors();
        Self {
            cost,
            dummy_hash: format!("$2a${cost:02}${DUMMY_HASH}").into(),
            places: Arc::new(Semaphore::new((processors / 2).max(1))),
            waiting: AtomicUsize::new(0),
            verified: Mutex::default(),
        }
    }

    /// The hash of a new password, as Go writes it.
    ///
    /// # Errors
    /// `Unknown` for a password that bcrypt would cut short, `TooManyRequests`.
    pub async fn hash(&self, password: Password) -> Result<String, Error> {
        if password.expose().len() > PASSWORD_BYTES_MAX {
            return Err(Error::Unknown(TOO_LONG.to_owned()));
        }
        let (cost, mut salt) = (self.cost, [0; 16]);
        rand::rng().fill_bytes(&mut salt);
        self.run(move || {
            bcrypt::hash_with_salt(password.expose(), cost, salt)
                .map(|parts| parts.format_for_version(Version::TwoA))
                .map_err(|error| Error::Internal(format!("etcdserver: bcrypt: {error}")))
        })
        .await?
    }

    /// Verifies `password` against `hash`. `None` stands for an unknown user, whose rejection takes just as
    /// long.
    ///
    /// # Errors
    /// `TooManyRequests`.
    pub async fn verify_password(
        &self,
        user: &str,
        hash: Option<&str>,
        password: Password,
    ) -> Result<bool, Error> {
        if hash.is_some_and(|hash| self.verified.lock().knows(user, hash, &password)) {
            return Ok(true);
        }
        let compared: Arc<str> = hash.map_or_else(|| self.dummy_hash.clone(), Arc::from);
        let (right, password) = self
            .run(move || {
                // An unparsable hash matches no password.
                let right = bcrypt::verify(password.expose(), &compared).unwrap_or(false);
                (right, password)
            })
            .await?;
        if !right {
            return Ok(false);
        }
        let Some(hash) = hash else { return Ok(false) };
        self.verified.lock().remember(user, hash, &password);
        Ok(true)
    }

    async fn run<R: Send + 'static>(
        &self,
        hash: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, Error> {
        let permit = self.place().await?;
        let hashing = host::task::spawn_blocking(move || {
            let _permit = permit;
            hash()
        });
        hashing.await.map_err(|_| Error::Stopped)
    }

    async fn place(&self) -> Result<OwnedSemaphorePermit, Error> {
        let _waiting = Waiting::begin(&self.waiting).ok_or(Error::TooManyRequests)?;
        self.places.clone().acquire_owned().await.map_err(|_| Error::Stopped)
    }
}

/// Counts one queued request until dropped, which includes cancellation by the client.
struct Waiting<'a>(&'a AtomicUsize);

impl<'a> Waiting<'a> {
    fn begin(count: &'a AtomicUsize) -> Option<Self> {
        let before = count.fetch_add(1, Ordering::Relaxed);
        let waiting = Self(count);
        (before < WAITING_MAX).then_some(waiting)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use bcrypt::HashParts;

    use super::*;

    /// bcrypt's minimum cost.
    const COST: u32 = 4;

    fn password(text: &str) -> Password {
        Password::new(text.to_owned())
    }

    #[tokio::test]
    async fn only_the_correct_password_is_accepted() {
        let passwords = Passwords::new(COST);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        assert!(hash.starts_with("$2a$04$"), "{hash}");
        for _ in 0..2 {
            assert_eq!(
                passwords.verify_password("u", Some(&hash), password("secret")).await,
                Ok(true)
            );
            for wrong in ["", "Secret", "secret\0", "secret "] {
                assert_eq!(
                    passwords.verify_password("u", Some(&hash), password(wrong)).await,
                    Ok(false)
                );
            }
        }
    }

    #[tokio::test]
    async fn hash_from_go_bcrypt_is_accepted() {
        // golang.org/x/crypto/bcrypt's own test vector.
        let hash = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga";
        let passwords = Passwords::new(COST);
        assert_eq!(passwords.verify_password("u", Some(hash), password("allmine")).await, Ok(true));
    }

    #[tokio::test]
    async fn missing_or_invalid_hash_accepts_no_password() {
        let passwords = Passwords::new(COST);
        for text in ["", "secret", "\0"] {
            assert_eq!(passwords.verify_password("nobody", None, password(text)).await, Ok(false));
        }
        assert_eq!(passwords.verify_password("u", Some("no hash"), password("x")).await, Ok(false));
    }

    #[tokio::test]
    async fn changed_hash_invalidates_the_old_password_immediately() {
        let passwords = Passwords::new(COST);
        let old = passwords.hash(password("old")).await.expect("hashed");
        assert_eq!(passwords.verify_password("u", Some(&old), password("old")).await, Ok(true));
        let new = passwords.hash(password("new")).await.expect("hashed");
        assert_eq!(passwords.verify_password("u", Some(&new), password("old")).await, Ok(false));
        assert_eq!(passwords.verify_password("u", Some(&new), password("new")).await, Ok(true));
    }

    /// A hash that does not parse, or has another cost, would be compared in another time.
    #[tokio::test]
    async fn an_unknown_user_costs_as_much_as_a_wrong_password() {
        let passwords = Passwords::new(10);
        let real = passwords.hash(password("secret")).await.expect("hashed");
        let cost = |hash: &str| hash.parse::<HashParts>().expect("a hash").get_cost();
        assert_eq!(cost(&passwords.dummy_hash), cost(&real));
        assert_eq!(bcrypt::verify("wrong", &passwords.dummy_hash).ok(), Some(false));
        assert_eq!(passwords.verify_password("u", None, password("wrong")).await, Ok(false));
        let permits = u32::try_from(passwords.places.available_permits()).expect("few");
        let _all = passwords.places.clone().acquire_many_owned(permits).await.expect("open");
        let unknown = passwords.verify_password("u", None, password("wrong"));
        assert!(futures::FutureExt::now_or_never(unknown).is_none(), "waits for a hashing slot");
    }

    #[tokio::test]
    async fn cached_password_is_accepted_without_hashing() {
        let passwords = Passwords::new(10);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        assert_eq!(passwords.verify_password("u", Some(&hash), password("secret")).await, Ok(true));
        // With all hashing permits taken, only cached passwords succeed.
        let _all = passwords
            .places
            .clone()
            .acquire_many_owned(u32::try_from(passwords.places.available_permits()).expect("few"))
            .await;
        assert_eq!(passwords.verify_password("u", Some(&hash), password("secret")).await, Ok(true));
        let wrong = passwords.verify_password("u", Some(&hash), password("wrong"));
        assert!(
            futures::future::FutureExt::now_or_never(wrong).is_none(),
            "waits for a hashing slot"
        );
    }

    #[tokio::test]
    async fn hashing_queue_is_bounded_and_drops_cancelled_requests() {
        let passwords = Arc::new(Passwords::new(COST));
        let permits = u32::try_from(passwords.places.available_permits()).expect("few");
        let all = passwords.places.clone().acquire_many_owned(permits).await.expect("open");
        let mut waiting = Vec::new();
        for _ in 0..WAITING_MAX {
            let mut call = Box::pin(passwords.hash(password("x")));
            assert!(futures::poll!(&mut call).is_pending());
            waiting.push(call);
        }
        assert_eq!(passwords.hash(password("x")).await, Err(Error::TooManyRequests));
        drop(waiting);
        drop(all);
        assert!(passwords.hash(password("x")).await.is_ok());
    }

    #[tokio::test]
    async fn too_long_password_is_rejected_with_gos_error_text() {
        let passwords = Passwords::new(COST);
        let long = passwords.hash(password(&"x".repeat(73))).await;
        assert_eq!(long, Err(Error::Unknown(TOO_LONG.to_owned())));
        assert!(passwords.hash(password(&"x".repeat(72))).await.is_ok());
    }

    #[test]
    fn cve_2021_28235_a_password_is_never_shown() {
        assert_eq!(format!("{:?}", password("secret")), "Password");
    }
}
