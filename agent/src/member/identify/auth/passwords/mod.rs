//! Password hashing and verification with bcrypt. Timing does not reveal whether a user exists.
//!
//! A hash costs tens of milliseconds of CPU time by design. Hashes therefore run on blocking threads with
//! limited concurrency, simultaneous logins with the same credentials share one comparison, and recently
//! verified passwords are cached.

mod cache;
mod hashing_pool;
mod password;
mod shared_checks;

use std::sync::Arc;

use api::Error;
use bcrypt::Version;
use parking_lot::Mutex;
use rand::Rng;

use self::cache::PasswordCache;
use self::hashing_pool::HashingPool;
pub use self::password::Password;
use self::shared_checks::SharedChecks;

/// bcrypt ignores bytes beyond this length.
const PASSWORD_BYTES_MAX: usize = 72;

/// Salt and hash that match no password: zeros in bcrypt's alphabet.
const DUMMY_HASH: &str = ".....................................................";

/// Go's error text, which etcd returns with gRPC code `Unknown`.
const TOO_LONG: &str = "bcrypt: password length exceeds 72 bytes";

/// Hashes and compares passwords.
pub struct Passwords {
    cost: u32,
    /// A hash for users that do not exist: comparing with it takes as long as with a real one.
    dummy_hash: Arc<str>,
    pool: Arc<HashingPool>,
    checks: SharedChecks,
    /// Held for a few microseconds, never while hashing.
    verified: Arc<Mutex<PasswordCache>>,
}

impl Passwords {
    /// Hashes cost 2 to the power of `cost` rounds; from 4 to 31.
    pub fn new(cost: u32) -> Self {
        Self {
            cost,
            dummy_hash: format!("$2a${cost:02}${DUMMY_HASH}").into(),
            pool: Arc::default(),
            checks: SharedChecks::default(),
            verified: Arc::default(),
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
        self.pool
            .run(move || {
                bcrypt::hash_with_salt(password.expose(), cost, salt)
                    .map(|parts| parts.format_for_version(Version::TwoA))
                    .map_err(|error| Error::Internal(format!("etcdserver: bcrypt: {error}")))
            })
            .await?
    }

    /// Verifies a v3 user's `password` against `hash`. `None` stands for an unknown user, whose rejection takes just as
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
        self.verify(format!("v3 {user}"), hash, password).await
    }

    /// As [`Self::verify_password`], for a user of the v2 API.
    ///
    /// # Errors
    /// `TooManyRequests`.
    pub async fn verify_v2_password(
        &self,
        user: &str,
        hash: Option<&str>,
        password: Password,
    ) -> Result<bool, Error> {
        self.verify(format!("v2 {user}"), hash, password).await
    }

    /// `account` names the API and the user. Two accounts never share a check, or its timing would show that
    /// neither exists.
    async fn verify(
        &self,
        account: String,
        hash: Option<&str>,
        password: Password,
    ) -> Result<bool, Error> {
        if hash.is_some_and(|hash| self.verified.lock().knows(&account, hash, &password)) {
            return Ok(true);
        }
        let user_exists = hash.is_some();
        let hash: Arc<str> = hash.map_or_else(|| self.dummy_hash.clone(), Arc::from);
        let login = self.checks.login(&account, &hash, &password);
        let (pool, verified) = (self.pool.clone(), self.verified.clone());
        // The cache is filled on the hashing thread, so the work is kept even if every client has given up.
        let compare = move || {
            if verified.lock().knows(&account, &hash, &password) {
                return true;
            }
            // An unparsable hash matches no password.
            let matches = bcrypt::verify(password.expose(), &hash).unwrap_or(false);
            let is_valid = matches && user_exists;
            if is_valid {
                verified.lock().remember(&account, &hash, &password);
            }
            is_valid
        };
        self.checks.join_or_start(login, async move { pool.run(compare).await }).await
    }
}

#[cfg(test)]
mod tests {
    use bcrypt::HashParts;
    use futures::future::join_all;

    use super::hashing_pool::WAITING_MAX;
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
        let _all = passwords.pool.occupy().await;
        let unknown = passwords.verify_password("u", None, password("wrong"));
        assert!(futures::FutureExt::now_or_never(unknown).is_none(), "waits for a hashing slot");
    }

    #[tokio::test]
    async fn cached_password_is_accepted_without_hashing() {
        let passwords = Passwords::new(10);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        assert_eq!(passwords.verify_password("u", Some(&hash), password("secret")).await, Ok(true));
        // With all hashing permits taken, only cached passwords succeed.
        let _all = passwords.pool.occupy().await;
        assert_eq!(passwords.verify_password("u", Some(&hash), password("secret")).await, Ok(true));
        let wrong = passwords.verify_password("u", Some(&hash), password("wrong"));
        assert!(
            futures::future::FutureExt::now_or_never(wrong).is_none(),
            "waits for a hashing slot"
        );
    }

    /// Starts all `logins` at once. Returns how many comparisons they queue, and their results.
    async fn at_once(
        passwords: &Passwords,
        logins: &[(&str, Option<&str>, &str)],
    ) -> (usize, Vec<bool>) {
        let all = passwords.pool.occupy().await;
        let mut calls = Vec::new();
        for (user, hash, text) in logins {
            let call = passwords.verify_password(user, *hash, password(text));
            let mut call = Box::pin(tokio::task::unconstrained(call));
            assert!(futures::poll!(&mut call).is_pending());
            calls.push(call);
        }
        let comparisons = passwords.pool.waiting();
        drop(all);
        let results = join_all(calls).await.into_iter().map(|result| result.expect("compared"));
        (comparisons, results.collect())
    }

    /// Regression test: after a restart each client of one user queued a comparison, and most timed out.
    #[tokio::test]
    async fn simultaneous_logins_with_the_same_credentials_cost_one_comparison() {
        const CLIENTS: usize = 2 * WAITING_MAX;
        let passwords = Passwords::new(COST);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        let hash = Some(hash.as_str());
        for (login, is_valid) in [
            (("u", hash, "wrong"), false),
            (("nobody", None, "wrong"), false),
            (("u", hash, "secret"), true),
        ] {
            assert_eq!(
                at_once(&passwords, &vec![login; CLIENTS]).await,
                (1, vec![is_valid; CLIENTS])
            );
        }
    }

    #[tokio::test]
    async fn login_shares_no_result_with_another_password_hash_or_user() {
        let passwords = Passwords::new(COST);
        let old = passwords.hash(password("old")).await.expect("hashed");
        let new = passwords.hash(password("new")).await.expect("hashed");
        let (logins, expected): (Vec<_>, Vec<_>) = [
            (("u", Some(old.as_str()), "old"), true),
            (("u", Some(old.as_str()), "guess"), false),
            // The password is changed, and then the user is deleted.
            (("u", Some(new.as_str()), "old"), false),
            (("u", Some(new.as_str()), "new"), true),
            (("u", None, "new"), false),
            (("v", None, "new"), false),
        ]
        .into_iter()
        .unzip();
        assert_eq!(at_once(&passwords, &logins).await, (logins.len(), expected));
    }

    #[tokio::test]
    async fn unknown_users_of_v2_and_v3_share_no_comparison() {
        let passwords = Passwords::new(COST);
        let _all = passwords.pool.occupy().await;
        let mut v2 = Box::pin(passwords.verify_v2_password("u", None, password("x")));
        assert!(futures::poll!(&mut v2).is_pending());
        for name in ["u", "v2 u"] {
            let mut v3 = Box::pin(passwords.verify_password(name, None, password("x")));
            assert!(futures::poll!(&mut v3).is_pending());
            assert_eq!(passwords.pool.waiting(), 2, "{name}");
        }
    }

    #[tokio::test]
    async fn comparison_stays_queued_until_its_last_client_gives_up() {
        let passwords = Passwords::new(COST);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        let login = || Box::pin(passwords.verify_v2_password("u", Some(&hash), password("secret")));
        let all = passwords.pool.occupy().await;
        let mut alone = login();
        assert!(futures::poll!(&mut alone).is_pending());
        drop(alone);
        assert_eq!(passwords.pool.waiting(), 0);

        let (mut first, mut second) = (login(), login());
        assert!(
            futures::poll!(&mut first).is_pending() && futures::poll!(&mut second).is_pending()
        );
        drop(first);
        assert_eq!(passwords.pool.waiting(), 1);
        drop(all);
        assert_eq!(second.await, Ok(true));
    }

    #[tokio::test]
    async fn comparison_that_outlives_its_client_fills_the_cache() {
        let passwords = Passwords::new(COST);
        let hash = passwords.hash(password("secret")).await.expect("hashed");
        let login = || passwords.verify_password("u", Some(&hash), password("secret"));
        drop(futures::FutureExt::now_or_never(login()));
        let _all = passwords.pool.occupy().await;
        assert_eq!(futures::FutureExt::now_or_never(login()), Some(Ok(true)));
    }

    #[tokio::test]
    async fn hashing_queue_is_bounded_and_drops_cancelled_requests() {
        let passwords = Arc::new(Passwords::new(COST));
        let all = passwords.pool.occupy().await;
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
