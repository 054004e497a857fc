//! Lets simultaneous logins with the same credentials wait for one password check.
//!
//! Wrong passwords and unknown users share checks too: clients with an outdated password must not fill the hashing
//! queue, and timing must not tell the two cases apart. A rejection is not kept after its check has ended.

use std::collections::BTreeMap;

use api::Error;
use aws_lc_rs::hmac;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, WeakShared};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::cache::random_key;
use super::password::Password;

/// Memory of the logins that wait for another login's check, about 16,000 usual ones; further ones are rejected.
const JOINED_KILOBYTES_MAX: usize = 16 << 10;

type Check = BoxFuture<'static, Result<bool, Error>>;

/// The password checks that are queued or running.
pub(super) struct SharedChecks {
    key: hmac::Key,
    /// Only the waiting logins own a check, so it keeps its position in the hashing queue until the last of them is
    /// cancelled. That queue also bounds this map.
    checks: Mutex<BTreeMap<Box<[u8]>, WeakShared<Check>>>,
    joined_kilobytes: Semaphore,
}

/// Identifies the logins that must get the same result.
pub(super) struct Login {
    /// Keyed, so that the time of a look-up says nothing about other logins' passwords.
    digest: hmac::Tag,
    kilobytes: u32,
}

impl Default for SharedChecks {
    fn default() -> Self {
        Self {
            key: random_key(),
            checks: Mutex::default(),
            joined_kilobytes: Semaphore::new(JOINED_KILOBYTES_MAX),
        }
    }
}

impl SharedChecks {
    /// Identifies a login. With the stored `hash` in it, a login that begins after a password change or a deletion
    /// cannot join an earlier check.
    pub(super) fn login(&self, account: &str, hash: &str, password: &Password) -> Login {
        let mut digest = hmac::Context::with_key(&self.key);
        for part in [account.as_bytes(), hash.as_bytes(), password.expose()] {
            digest.update(&part.len().to_le_bytes());
            digest.update(part);
        }
        let kilobytes = (account.len() + password.expose().len()) / 1024 + 1;
        Login { digest: digest.sign(), kilobytes: kilobytes.try_into().unwrap_or(u32::MAX) }
    }

    /// Returns the result of the unfinished check of an equal login, or else of `check`.
    ///
    /// # Errors
    /// Those of the check; `TooManyRequests` when too many logins wait.
    pub(super) async fn join_or_start(
        &self,
        login: Login,
        check: impl Future<Output = Result<bool, Error>> + Send + 'static,
    ) -> Result<bool, Error> {
        let (check, _memory) = {
            let mut checks = self.checks.lock();
            if let Some(earlier) = checks.get(login.digest.as_ref()).and_then(unfinished) {
                let memory = self.joined_kilobytes.try_acquire_many(login.kilobytes);
                (earlier, Some(memory.map_err(|_| Error::TooManyRequests)?))
            } else {
                checks.retain(|_, check| unfinished(check).is_some());
                let check = check.boxed().shared();
                let weak = check.downgrade().expect("the check has not been polled");
                checks.insert(login.digest.as_ref().into(), weak);
                (check, None)
            }
        };
        check.await
    }
}

fn unfinished(check: &WeakShared<Check>) -> Option<Shared<Check>> {
    check.upgrade().filter(|check| check.peek().is_none())
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    fn login(checks: &SharedChecks, password: &str) -> Login {
        checks.login("u", "hash", &Password::new(password.to_owned()))
    }

    #[tokio::test]
    async fn ended_checks_are_forgotten() {
        let checks = SharedChecks::default();
        for (password, result) in [("a", false), ("a", true), ("b", false)] {
            let check = checks.join_or_start(login(&checks, password), ready(Ok(result)));
            assert_eq!(check.await, Ok(result));
        }
        assert_eq!(checks.checks.lock().len(), 1);
    }

    #[tokio::test]
    async fn memory_of_joined_logins_is_bounded() {
        let checks = SharedChecks::default();
        let password = "x".repeat(JOINED_KILOBYTES_MAX * 1024 / 2);
        let start = || Box::pin(checks.join_or_start(login(&checks, &password), pending()));
        let (mut first, mut joined) = (start(), start());
        assert!(
            futures::poll!(&mut first).is_pending() && futures::poll!(&mut joined).is_pending()
        );
        assert_eq!(start().now_or_never(), Some(Err(Error::TooManyRequests)));
        drop(joined);
        assert_eq!(start().now_or_never(), None);
    }
}
