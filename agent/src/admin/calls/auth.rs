//! `GET` and `POST /v1/auth`: list and change v3 users and roles without credentials. The charm
//! manages authentication through them, so it cannot lock itself out.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::authpb::Permission;
use api::authpb::permission::Type;
use http::{Request, StatusCode};
use hyper::body::Incoming;
use serde::{Deserialize, Serialize};
use store::{AuthOp, Op, PasswordHash};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::Member;
use crate::member::auth::passwords::Password;
use crate::member::lifecycle::Lifecycle;
use crate::member::request::RequestContext;
use crate::services::v2::auth as v2;

/// Longest name of a user or role that this call creates, in bytes.
const NAME_BYTES_MAX: usize = 1024;

/// The authentication state, without passwords.
#[derive(Serialize)]
pub struct AuthResponse {
    enabled: bool,
    users: BTreeMap<String, UserEntry>,
    /// The prefixes that each role may read and write. Other permissions are left out.
    roles: BTreeMap<String, Vec<String>>,
    v2_users: Vec<String>,
    /// Clients without credentials have access to v2 keys through the role `guest`.
    v2_guest_access: bool,
}

#[derive(Serialize)]
struct UserEntry {
    roles: Vec<String>,
    no_password: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangeRequest {
    changes: Vec<Change>,
}

/// One change to the auth configuration. The type has no `Debug`, because a change may hold a password.
#[derive(Deserialize)]
#[serde(tag = "op", rename_all = "kebab-case", deny_unknown_fields)]
enum Change {
    Enable,
    Disable,
    /// Without a password, the user can authenticate only by certificate.
    AddUser {
        user: String,
        password: Option<String>,
    },
    DeleteUser {
        user: String,
    },
    /// Keeps the user's tokens if the password is already the same.
    SetPassword {
        user: String,
        password: String,
    },
    AddRole {
        role: String,
    },
    DeleteRole {
        role: String,
    },
    GrantRole {
        user: String,
        role: String,
    },
    RevokeRole {
        user: String,
        role: String,
    },
    GrantPrefix {
        role: String,
        prefix: String,
    },
    RevokePrefix {
        role: String,
        prefix: String,
    },
}

/// The result of a list of changes.
#[derive(Serialize)]
pub struct ChangeResponse {
    /// The number of changes that were written to the raft log.
    applied: usize,
}

/// Lists users and roles, linearizably.
///
/// # Errors
/// `no-quorum`, `no-member`.
pub async fn list_auth(lifecycle: &Arc<Lifecycle>) -> Result<AuthResponse, AdminError> {
    let member = member(lifecycle)?;
    member.node.read_index().await?;
    let v2_users = v2::User::all(&member).into_iter().map(|user| user.user).collect();
    let v2_guest_access = member.web.v2
        && v2::is_enabled(&member)
        && v2::admits_guests(&member)
        && v2::Role::find(&member, v2::GUEST).is_some_and(|guest| !guest.permissions.kv.is_empty());
    Ok(member.store.read(|store| {
        let auth = store.auth();
        let users = auth.users().map(|user| {
            let entry = UserEntry { roles: user.roles.clone(), no_password: user.no_password };
            (user.name.clone(), entry)
        });
        let roles = auth.roles().map(|role| {
            (role.name.clone(), role.permissions.iter().filter_map(prefix_of).collect())
        });
        AuthResponse {
            enabled: auth.is_enabled(),
            users: users.collect(),
            roles: roles.collect(),
            v2_users,
            v2_guest_access,
        }
    }))
}

/// Applies the changes in order. The first failure stops the rest; earlier changes stay.
///
/// # Errors
/// Those of the Auth service, `no-quorum`, `no-member`, `bad-request`.
pub async fn change_auth(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<ChangeResponse, AdminError> {
    let ChangeRequest { changes } = request::json(request).await?;
    changes.iter().try_for_each(Change::check)?;
    let member = member(lifecycle)?;
    member.node.read_index().await?;
    let mut applied = 0;
    for change in changes {
        let Some(op) = change.into_op(&member).await? else { continue };
        context.describe(|event| event.add_auth_change(&op));
        member.node.propose_op(Op::Auth(op.clone())).await?;
        tracing::info!(change = ?op, "changed users or roles through the admin socket");
        applied += 1;
    }
    Ok(ChangeResponse { applied })
}

impl Change {
    fn check(&self) -> Result<(), AdminError> {
        match self {
            Self::AddUser { user: name, .. } | Self::AddRole { role: name }
                if name.len() > NAME_BYTES_MAX =>
            {
                let line = format!("a name has {} bytes: use at most {NAME_BYTES_MAX}", name.len());
                Err(AdminError::bad_request(line))
            }
            Self::GrantPrefix { prefix, .. } | Self::RevokePrefix { prefix, .. }
                if prefix.is_empty() =>
            {
                Err(AdminError::bad_request("a prefix is empty: use at least one character"))
            }
            _ => Ok(()),
        }
    }

    /// `None` if there is nothing to change.
    async fn into_op(self, member: &Member) -> Result<Option<AuthOp>, AdminError> {
        Ok(Some(match self {
            Self::Enable => AuthOp::Enable,
            Self::Disable => AuthOp::Disable,
            Self::AddUser { user: name, password } => {
                let no_password = password.is_none();
                let hashed_password = match password {
                    Some(password) => hash(member, Password::new(password)).await?,
                    None => PasswordHash::default(),
                };
                AuthOp::UserAdd { name, hashed_password, no_password }
            }
            Self::DeleteUser { user: name } => AuthOp::UserDelete { name },
            Self::SetPassword { user: name, password } => {
                let password = Password::new(password);
                if has_password(member, &name, password.clone()).await? {
                    return Ok(None);
                }
                AuthOp::UserChangePassword { name, hashed_password: hash(member, password).await? }
            }
            Self::AddRole { role: name } => AuthOp::RoleAdd { name },
            Self::DeleteRole { role: name } => AuthOp::RoleDelete { name },
            Self::GrantRole { user, role } => AuthOp::UserGrantRole { user, role },
            Self::RevokeRole { user, role } => AuthOp::UserRevokeRole { user, role },
            Self::GrantPrefix { role, prefix } => {
                AuthOp::RoleGrantPermission { role, permission: Some(permission(&prefix)) }
            }
            Self::RevokePrefix { role, prefix } => {
                let Permission { key, range_end, .. } = permission(&prefix);
                AuthOp::RoleRevokePermission { role, key, range_end }
            }
        }))
    }
}

async fn hash(member: &Member, password: Password) -> Result<PasswordHash, AdminError> {
    Ok(PasswordHash(member.authenticator.passwords.hash(password).await?.into()))
}

async fn has_password(member: &Member, name: &str, password: Password) -> Result<bool, AdminError> {
    let user = member.store.read(|store| store.auth().user(name).cloned());
    let user = user.ok_or(api::Error::UserNotFound)?;
    if user.no_password {
        let line = format!("user {name} was added with --no-password and cannot get a password");
        return Err(AdminError::new(StatusCode::CONFLICT, "failed-precondition", line));
    }
    let hash = str::from_utf8(&user.password.0).ok();
    Ok(member.authenticator.passwords.verify_password(name, hash, password).await?)
}

/// Read and write permission for the keys that begin with `prefix`.
fn permission(prefix: &str) -> Permission {
    let mut range_end = prefix.as_bytes().to_vec();
    // UTF-8 has no byte 0xff, so this cannot overflow.
    if let Some(last) = range_end.last_mut() {
        *last += 1;
    }
    Permission {
        perm_type: Type::Readwrite.into(),
        key: prefix.to_owned().into(),
        range_end: range_end.into(),
    }
}

/// The inverse of [`permission`].
fn prefix_of(granted: &Permission) -> Option<String> {
    let prefix = str::from_utf8(&granted.key).ok()?;
    (*granted == permission(prefix)).then(|| prefix.to_owned())
}
