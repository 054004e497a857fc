//! Permission to return the result of a read.

use api::Error;
use store::{AuthInfo, Store};

use super::AuthSource;
use super::access::Access;

/// Permission to return the result of a read. Users and roles may change during a long read, so the
/// permission is checked before the read and confirmed before the response is sent.
pub struct Permit<Q> {
    access: Access,
    question: Q,
    /// The auth state at the first check.
    asked_at: AuthVersion,
}

impl<Q> Permit<Q>
where
    Q: Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
{
    pub(super) fn ask(
        access: &Access,
        source: &impl AuthSource,
        question: Q,
    ) -> Result<Self, Error> {
        let asked_at = now(source);
        access.ask(source, &question)?;
        Ok(Self { access: access.clone(), question, asked_at })
    }

    /// Repeats the check if the auth state has changed since the first one.
    ///
    /// # Errors
    /// `InvalidAuthToken`, or the error of the repeated check.
    pub fn confirm(&self, source: &impl AuthSource) -> Result<(), Error> {
        if now(source) == self.asked_at {
            return Ok(());
        }
        self.access.ask(source, &self.question)
    }
}

/// Identifies the auth state that a permission check depends on.
#[derive(PartialEq, Eq)]
struct AuthVersion {
    is_enabled: bool,
    revision: u64,
    /// Tracked separately because tokens are revoked shortly after the revision advances.
    revocations: u64,
}

fn now(source: &impl AuthSource) -> AuthVersion {
    let (store, authenticator) = (&source.core().store, source.authenticator());
    AuthVersion {
        is_enabled: store.auth_is_enabled(),
        revision: store.auth_revision(),
        revocations: authenticator.revocations(),
    }
}
