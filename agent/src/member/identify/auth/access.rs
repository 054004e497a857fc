//! Permission checks for the user who made a request.

use std::sync::Arc;

use api::Error;
use store::{AuthInfo, Store};

use super::AuthSource;
use super::read_permit::Permit;
use super::session::Session;
use crate::member::model::caller::CallerId;
use crate::member::model::write_trail::WriteTrail;

/// An auth revision older than any real one, so that a command made with a revoked token fails on apply.
const NEVER: u64 = 0;

/// The identity that a request runs with.
#[derive(Clone, Debug)]
pub struct Access {
    identity: Identity,
    /// Where the commands proposed with this identity are noted, if the request is audited.
    trail: Option<Arc<WriteTrail>>,
    /// Whose share of a busy member the request uses.
    caller: CallerId,
}

#[derive(Clone, Debug)]
enum Identity {
    /// A client that presented no credentials, or whose credentials were not examined.
    Anonymous,
    /// A user, checked against the current permissions.
    User(Arc<str>),
    /// A user, checked against the current permissions until the session is revoked.
    Session(Arc<Session>),
    /// A user at the auth revision stored in the JWT. If that revision is outdated, so is the token.
    Signed(AuthInfo),
}

impl Access {
    /// An anonymous client: may do everything while authentication is disabled, and nothing otherwise.
    pub fn open() -> Self {
        Self::of(Identity::Anonymous)
    }

    pub(super) fn of_certificate(user: Arc<str>) -> Self {
        Self::of(Identity::User(user))
    }

    pub(super) fn of_token(session: Arc<Session>) -> Self {
        Self::of(Identity::Session(session))
    }

    pub(super) fn of_signed(info: AuthInfo) -> Self {
        Self::of(Identity::Signed(info))
    }

    fn of(identity: Identity) -> Self {
        Self { identity, trail: None, caller: CallerId::default() }
    }

    pub(crate) fn with_caller(self, caller: CallerId) -> Self {
        Self { caller, ..self }
    }

    pub(crate) fn caller(&self) -> CallerId {
        self.caller
    }

    pub(crate) fn with_trail(self, trail: Arc<WriteTrail>) -> Self {
        Self { trail: Some(trail), ..self }
    }

    pub(crate) fn trail(&self) -> Option<&WriteTrail> {
        self.trail.as_deref()
    }

    /// The user's name; `None` for an anonymous client.
    pub fn user(&self) -> Option<Arc<str>> {
        self.info(NEVER).map(|info| info.user)
    }

    /// Returns the identity for the lifetime of a stream, if `question` allows the stream. The stream
    /// survives token expiry but not revocation, and is always checked against the current permissions.
    ///
    /// # Errors
    /// As [`Self::ask`].
    pub(crate) fn lasting(
        &self,
        source: &impl AuthSource,
        question: impl Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
    ) -> Result<Self, Error> {
        let lasting = match &self.identity {
            Identity::Signed(info) => {
                Self::of(Identity::Session(source.authenticator().session_of(&info.user)))
                    .with_caller(self.caller)
            }
            _ => self.clone(),
        };
        // Check after taking the session: an earlier revocation outdates the JWT, and a later one ends the
        // session.
        self.ask(source, question)?;
        Ok(lasting)
    }

    /// Returns an identity that outlives its token, for a client that cannot log in again while it is
    /// queued.
    pub(crate) fn waiting(self) -> Self {
        match self.user() {
            Some(user) => Self { identity: Identity::User(user), ..self },
            None => self,
        }
    }

    /// The user at an auth revision.
    fn info(&self, revision: u64) -> Option<AuthInfo> {
        match &self.identity {
            Identity::Anonymous => None,
            Identity::User(user) => Some(AuthInfo { user: user.clone(), revision }),
            Identity::Session(session) => Some(AuthInfo { user: session.user().clone(), revision }),
            Identity::Signed(info) => Some(info.clone()),
        }
    }

    /// The user and auth revision to attach to a new command. A session uses the revision up to which this
    /// member has processed revocations, not the store's, which may briefly be ahead. In that case the
    /// command is rejected on apply, and by the time the rejection arrives the revocations are known too.
    pub(crate) fn proposer(&self, source: &impl AuthSource) -> Option<AuthInfo> {
        let revision = match &self.identity {
            Identity::Session(session) => {
                // Read this first, so that `is_revoked` reflects every revocation up to this revision.
                let settled = source.authenticator().settled();
                if session.is_revoked() { NEVER } else { settled }
            }
            Identity::Anonymous | Identity::User(_) | Identity::Signed(_) => {
                source.core().store.auth_revision()
            }
        };
        self.info(revision)
    }

    /// Whether a command that was rejected for an outdated auth revision may be retried with a newer one.
    /// Not for a JWT, which carries its own revision.
    pub(crate) fn can_be_renewed(&self) -> bool {
        matches!(self.identity, Identity::User(_) | Identity::Session(_))
    }

    /// Checks that this member has not seen the session revoked: the name may belong to a new user by now.
    /// A JWT needs no such check because it carries its own auth revision.
    ///
    /// # Errors
    /// `InvalidAuthToken`.
    pub(crate) fn check_not_revoked(&self, source: &impl AuthSource) -> Result<(), Error> {
        match &self.identity {
            Identity::Session(session)
                if session.is_revoked() && source.core().store.auth_is_enabled() =>
            {
                Err(Error::InvalidAuthToken)
            }
            _ => Ok(()),
        }
    }

    /// Checks for the root role after a linearizable read. For changes that bypass the raft log, or that
    /// are not checked for an outdated auth revision on apply.
    ///
    /// # Errors
    /// `InvalidAuthToken`; those of [`store::Auth::check_admin`] and of a linearizable read.
    pub async fn check_root(&self, source: &impl AuthSource) -> Result<(), Error> {
        self.check_agreed(source, |store, who| store.auth().check_admin(who)).await
    }

    /// As [`Self::check_root`], for what any user may do.
    ///
    /// # Errors
    /// `InvalidAuthToken`; those of [`store::Auth::check_any_user`] and of a linearizable read.
    pub async fn check_user(&self, source: &impl AuthSource) -> Result<(), Error> {
        self.check_agreed(source, |store, who| store.auth().check_any_user(who)).await
    }

    async fn check_agreed(
        &self,
        source: &impl AuthSource,
        question: impl Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let core = source.core();
        if !core.store.auth_is_enabled() && !core.node.may_trail() {
            return Ok(());
        }
        Box::pin(core.node.read_index()).await?;
        self.ask(source, question)
    }

    /// Runs the permission check `question` against this member's local state.
    ///
    /// # Errors
    /// `InvalidAuthToken` if the token has been revoked; the error of `question`.
    pub fn ask(
        &self,
        source: &impl AuthSource,
        question: impl Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if !source.core().store.auth_is_enabled() {
            return Ok(());
        }
        self.check_not_revoked(source)?;
        source
            .core()
            .store
            .read(|store| question(store, self.info(store.auth().revision()).as_ref()))
    }

    /// As [`Self::ask`], but retries a denial after a linearizable read, so that a permission just granted
    /// through another member is honoured.
    ///
    /// # Errors
    /// The error of `question`, and those of a linearizable read.
    pub async fn check(
        &self,
        source: &impl AuthSource,
        question: impl Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if self.ask(source, &question).is_ok() {
            return Ok(());
        }
        Box::pin(source.core().node.read_index()).await?;
        self.ask(source, question)
    }

    /// Checks the permission for a read. The caller confirms the permit once the read is done.
    ///
    /// # Errors
    /// The error of `question`.
    pub fn permit<Q>(&self, source: &impl AuthSource, question: Q) -> Result<Permit<Q>, Error>
    where
        Q: Fn(&Store, Option<&AuthInfo>) -> Result<(), Error>,
    {
        Permit::ask(self, source, question)
    }
}
