//! Permission to return the result of a read.

use api::Error;
use store::{AuthInfo, Store};

use super::access::Access;
use crate::member::Member;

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
    pub(super) fn ask(access: &Access, member: &Member, question: Q) -> Result<Self, Error> {
        let asked_at = now(member);
        access.ask(member, &question)?;
        Ok(Self { access: access.clone(), question, asked_at })
    }

    /// Repeats the check if the auth state has changed since the first one.
    ///
    /// # Errors
    /// `InvalidAuthToken`, or the error of the repeated check.
    pub fn confirm(&self, member: &Member) -> Result<(), Error> {
        if now(member) == self.asked_at {
            return Ok(());
        }
        self.access.ask(member, &self.question)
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

fn now(member: &Member) -> AuthVersion {
    let Member { store, authenticator, .. } = member;
    AuthVersion {
        is_enabled: store.auth_is_enabled(),
        revision: store.auth_revision(),
        revocations: authenticator.revocations(),
    }
}
