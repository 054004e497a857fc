//! Authorization of v2 requests.
//!
//! | v2 authentication | v3 authentication | v2 keys, users and roles | membership changes |
//! |---|---|---|---|
//! | off | off | anyone | anyone |
//! | on | off | v2 users and roles | v2 root |
//! | off | on | v3 root | v3 root |
//! | on | on | v2 users and roles | v3 root |
//!
//! A member holds the keys of both APIs, so no v2 user may add one while v3 authentication is on. The last column applies
//! to both APIs.

use std::borrow::Cow;

use store::v2::{Error, ErrorCode, Index, Path};
use transport::rpc::method::Method;

use super::auth::{self, BasicLogin, GUEST, ROOT, Role, User};
use crate::member::identify::auth::{Access, Credentials, identify};
use crate::member::record::request::RequestContext;
use crate::member::{Call, Member};

/// etcd's cause.
const INSUFFICIENT: &str = "Insufficient credentials";

/// The authenticated sender of a v2 request.
#[derive(Clone, Debug)]
pub enum Principal {
    /// Identified while v2 authentication was off; anonymous if v3 authentication was off too.
    V3(Access),
    /// Sent no credentials, or a certificate that names no v2 user, while v2 authentication was on.
    Guest,
    /// A v2 user.
    User {
        /// Looked up at every check, so that changes of roles apply.
        name: String,
        /// The stored hash at login. A password change replaces it, which ends the user's watches.
        password_hash: String,
    },
    /// The operator on the admin socket, who may do everything.
    Operator,
}

/// The keys that a request names.
#[derive(Clone, Debug)]
pub struct RequestedKeys {
    /// Normalized, so `..` cannot leave a role's pattern.
    pub path: Path,
    /// As in etcd, patterns see a final `/`: `/app/*` matches `/app/` but not `/app`, although both name one node.
    pub has_trailing_slash: bool,
    /// Covers every key below `path` too.
    pub recursive: bool,
}

impl RequestedKeys {
    /// The text that role patterns must match.
    fn spelling(&self) -> Cow<'_, str> {
        if self.has_trailing_slash {
            format!("{}/", self.path.as_str()).into()
        } else {
            key(&self.path).into()
        }
    }
}

/// What a request needs permission for.
#[derive(Clone, Copy, Debug)]
pub enum Permission<'a> {
    /// Reading or writing a key.
    Key {
        /// What the role's patterns must cover.
        keys: &'a RequestedKeys,
        /// Needs a write pattern instead of a read pattern.
        writes: bool,
    },
    /// Reading or changing users and roles.
    Root,
}

/// The keys that a principal may read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadScope {
    /// All keys.
    Everything,
    /// The keys that match a read pattern of one of these roles.
    Roles(Vec<Role>),
}

impl ReadScope {
    /// Whether the node at `path` may be read, and with `recursive` every node below it too.
    pub fn covers(&self, path: &Path, recursive: bool) -> bool {
        match self {
            Self::Everything => true,
            Self::Roles(roles) => {
                roles.iter().any(|role| role.may_touch(key(path), false, recursive))
            }
        }
    }
}

struct V2Call<'a> {
    credentials: &'a Credentials,
    login: &'a BasicLogin,
    is_for_keys: bool,
}

impl Call for V2Call<'_> {
    type Identity = Principal;
    type Error = Error;

    async fn identify(
        &self,
        member: &Member,
        context: &mut RequestContext<'_>,
    ) -> Result<Principal, Error> {
        Principal::identify(member, context, self.credentials, self.login).await
    }

    fn is_exempt(&self, _: &Member) -> bool {
        !self.is_for_keys
    }
}

impl Principal {
    /// Authenticates a request with the credentials that apply, and checks the permission. A request for keys is
    /// subject to its caller's rates.
    ///
    /// # Errors
    /// `Unauthorized`, those of [`Member::admit`], and those of a linearizable read.
    pub async fn admit(
        member: &Member,
        context: &mut RequestContext<'_>,
        credentials: &Credentials,
        login: &BasicLogin,
        permission: Permission<'_>,
    ) -> Result<Self, Error> {
        let is_for_keys = matches!(permission, Permission::Key { .. });
        let principal = member.admit(&V2Call { credentials, login, is_for_keys }, context).await?;
        principal.check(member, permission)?;
        Ok(principal)
    }

    /// Authenticates a request with the credentials that apply, and notes the user in `context`.
    ///
    /// # Errors
    /// `Unauthorized`, and those of a linearizable read.
    pub async fn identify(
        member: &Member,
        context: &mut RequestContext<'_>,
        credentials: &Credentials,
        login: &BasicLogin,
    ) -> Result<Self, Error> {
        if !auth::is_enabled(member) {
            return Ok(Self::V3(v3_root(member, context, credentials).await?));
        }
        let Some(user) = login.user(member).await else {
            // A certificate may serve only to secure the transport.
            if matches!(login, BasicLogin::Nobody | BasicLogin::Certificate(_)) {
                return Ok(Self::Guest);
            }
            if let BasicLogin::User(name, _) = login {
                context.describe(|event| event.add_target("failed login of", name));
            }
            return Err(unauthorized());
        };
        context.client.user = Some(user.user.as_str().into());
        Ok(Self::User { name: user.user, password_hash: user.password })
    }

    /// The keys that the principal may read according to this member's current users and roles.
    ///
    /// # Errors
    /// `Unauthorized` if the principal has no role with a read pattern.
    pub fn read_scope(&self, member: &Member) -> Result<ReadScope, Error> {
        if self.check(member, Permission::Root).is_ok() {
            return Ok(ReadScope::Everything);
        }
        let mut roles: Vec<Role> = match self {
            _ if !auth::is_enabled(member) => Vec::new(),
            Self::User { name, password_hash } => {
                let user = User::find(member, name).filter(|user| user.password == *password_hash);
                user.iter()
                    .flat_map(User::names)
                    .filter_map(|name| Role::find(member, name))
                    .collect()
            }
            _ => {
                if let Some(guest) = Role::find(member, GUEST)
                    && auth::admits_guests(member)
                {
                    vec![guest]
                } else {
                    Vec::new()
                }
            }
        };
        roles.retain(|role| {
            role.permissions.kv.read.as_ref().is_some_and(|patterns| !patterns.is_empty())
        });
        if roles.is_empty() { Err(unauthorized()) } else { Ok(ReadScope::Roles(roles)) }
    }

    /// Checks the permission against this member's current users and roles. Called again after a
    /// wait, during which either kind of authentication may have been enabled or disabled.
    ///
    /// # Errors
    /// `Unauthorized`.
    pub fn check(&self, member: &Member, permission: Permission<'_>) -> Result<(), Error> {
        let is_permitted = if auth::is_enabled(member) {
            self.is_permitted_by_v2_auth(member, permission)
        } else {
            self.is_permitted_without_v2_auth(member)
        };
        if is_permitted { Ok(()) } else { Err(unauthorized()) }
    }

    fn is_permitted_by_v2_auth(&self, member: &Member, permission: Permission<'_>) -> bool {
        match self {
            Self::Operator => true,
            Self::V3(_) | Self::Guest => guest_has(member, permission),
            Self::User { name, password_hash } => User::find(member, name)
                .filter(|user| user.password == *password_hash)
                .is_some_and(|user| user_has(member, &user, permission)),
        }
    }

    fn is_permitted_without_v2_auth(&self, member: &Member) -> bool {
        match self {
            Self::Operator => true,
            Self::V3(access) => {
                access.ask(member, |store, who| store.auth().check_admin(who)).is_ok()
            }
            Self::Guest | Self::User { .. } => !member.store.auth_is_enabled(),
        }
    }
}

/// Whether a request may add, update or remove members.
pub async fn may_change_members(
    member: &Member,
    context: &mut RequestContext<'_>,
    credentials: &Credentials,
    login: &BasicLogin,
) -> bool {
    if member.store.auth_is_enabled() {
        v3_root(member, context, credentials).await.is_ok()
    } else {
        Principal::admit(member, context, credentials, login, Permission::Root).await.is_ok()
    }
}

/// Whether a v3 call changes the members. So does enabling v3 authentication, after which a v3 root of the caller's choice
/// could change them.
pub fn controls_members(method: Method) -> bool {
    matches!(
        method,
        Method::MemberAdd
            | Method::MemberRemove
            | Method::MemberUpdate
            | Method::MemberPromote
            | Method::AuthEnable
    )
}

/// Whether a v3 call needs the v2 root role, because only v2 authentication is on and the call controls the members.
pub fn needs_v2_root(member: &Member, method: Method) -> bool {
    controls_members(method) && !member.store.auth_is_enabled() && auth::is_enabled(member)
}

async fn v3_root(
    member: &Member,
    context: &mut RequestContext<'_>,
    credentials: &Credentials,
) -> Result<Access, Error> {
    if !member.store.auth_is_enabled() {
        return Ok(Access::open());
    }
    let access = Box::pin(identify(member, credentials)).await.map_err(refused)?;
    context.client.user = access.user();
    access.check(member, |store, who| store.auth().check_admin(who)).await.map_err(refused)?;
    Ok(access)
}

/// As in etcd, a guest's permission on a directory also covers recursive requests for it.
fn guest_has(member: &Member, permission: Permission<'_>) -> bool {
    let Permission::Key { keys, writes } = permission else { return false };
    auth::admits_guests(member)
        && Role::find(member, GUEST)
            .is_some_and(|role| role.may_touch(&keys.spelling(), writes, false))
}

fn user_has(member: &Member, user: &User, permission: Permission<'_>) -> bool {
    match permission {
        Permission::Root => user.names().any(|role| role == ROOT),
        Permission::Key { keys, writes } => user
            .names()
            .filter_map(|name| Role::find(member, name))
            .any(|role| role.may_touch(&keys.spelling(), writes, keys.recursive)),
    }
}

/// The path as role patterns spell it.
fn key(path: &Path) -> &str {
    if path.as_str().is_empty() { "/" } else { path.as_str() }
}

fn unauthorized() -> Error {
    Error::new(ErrorCode::Unauthorized, INSUFFICIENT, Index(0))
}

/// Converts a v3 error to the v2 error that the client receives.
pub(super) fn refused(error: api::Error) -> Error {
    use api::Error::{
        AuthFailed, AuthOldRevision, InvalidAuthToken, PermissionDenied, UserEmpty, UserNotFound,
    };
    match error {
        AuthFailed | AuthOldRevision | InvalidAuthToken | PermissionDenied | UserEmpty
        | UserNotFound => unauthorized(),
        other => other.into(),
    }
}

/// The part of `path` before its first hidden name, with the final `/`; `None` if no name in it is hidden.
///
/// Hidden names begin with `_`. Listings omit them, so clients use them as secrets, such as discovery tokens.
pub fn before_hidden_name(path: &str) -> Option<&str> {
    path.find("/_").map(|separator| &path[..=separator])
}
