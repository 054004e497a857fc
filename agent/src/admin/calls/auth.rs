//! `GET` and `POST /v1/auth`: list and change v3 users and roles without credentials. The charm
//! manages authentication through them, so it cannot lock itself out.

use std::sync::Arc;

use api::authpb::Permission;
use api::authpb::permission::Type;
use api::limits::Limit;
use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::auth::{Change, ChangeResponse, StoreAuth, StoreUser};
use json_types::error_code;
use json_types::requests::ChangeRequest;
use store::{AuthOp, Op, PasswordHash};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::Member;
use crate::member::identify::auth::passwords::Password;
use crate::member::lifecycle::Lifecycle;
use crate::member::record::request::RequestContext;
use crate::services::v2::auth as v2;

/// Longest name of a user or role that this call creates, in bytes.
const NAME_BYTES_MAX: usize = 1024;

/// Lists users and roles, linearizably.
///
/// # Errors
/// `no-quorum`, `no-member`.
pub async fn list_auth(lifecycle: &Arc<Lifecycle>) -> Result<StoreAuth, AdminError> {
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
            let roles = user.roles.iter().cloned().collect();
            let entry = StoreUser { roles, no_password: user.no_password };
            (user.name.clone(), entry)
        });
        // Thousands of limits would exceed the size of a response.
        let roles =
            auth.roles().filter(|role| Limit::from_role_name(&role.name).is_err()).map(|role| {
                (role.name.clone(), role.permissions.iter().filter_map(prefix_of).collect())
            });
        StoreAuth {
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
    let ChangeRequest { changes }: ChangeRequest<Vec<Change>> = request::json(request).await?;
    changes.iter().try_for_each(check)?;
    let member = member(lifecycle)?;
    member.node.read_index().await?;
    let mut applied = 0;
    for change in changes {
        let Some(op) = operation(change, &member).await? else { continue };
        context.describe(|event| event.add_auth_change(&op));
        member.node.propose_op(Op::Auth(op.clone())).await?;
        tracing::info!(change = ?op, "changed users or roles through the admin socket");
        applied += 1;
    }
    Ok(ChangeResponse { applied })
}

fn check(change: &Change) -> Result<(), AdminError> {
    match change {
        Change::AddUser { user: name, .. } | Change::AddRole { role: name }
            if name.len() > NAME_BYTES_MAX =>
        {
            let line = format!("a name has {} bytes: use at most {NAME_BYTES_MAX}", name.len());
            Err(AdminError::bad_request(line))
        }
        Change::GrantPrefix { prefix, .. } | Change::RevokePrefix { prefix, .. }
            if prefix.is_empty() =>
        {
            Err(AdminError::bad_request("a prefix is empty: use at least one character"))
        }
        _ => Ok(()),
    }
}

/// `None` if there is nothing to change.
async fn operation(change: Change, member: &Member) -> Result<Option<AuthOp>, AdminError> {
    Ok(Some(match change {
        Change::Enable => AuthOp::Enable,
        Change::Disable => AuthOp::Disable,
        Change::AddUser { user: name, password } => {
            let no_password = password.is_none();
            let hashed_password = match password {
                Some(password) => hash(member, Password::new(password.0)).await?,
                None => PasswordHash::default(),
            };
            AuthOp::UserAdd { name, hashed_password, no_password }
        }
        Change::DeleteUser { user: name } => AuthOp::UserDelete { name },
        Change::SetPassword { user: name, password } => {
            let password = Password::new(password.0);
            if has_password(member, &name, password.clone()).await? {
                return Ok(None);
            }
            AuthOp::UserChangePassword { name, hashed_password: hash(member, password).await? }
        }
        Change::AddRole { role: name } => AuthOp::RoleAdd { name },
        Change::DeleteRole { role: name } => AuthOp::RoleDelete { name },
        Change::GrantRole { user, role } => AuthOp::UserGrantRole { user, role },
        Change::RevokeRole { user, role } => AuthOp::UserRevokeRole { user, role },
        Change::GrantPrefix { role, prefix } => {
            AuthOp::RoleGrantPermission { role, permission: Some(permission(&prefix)) }
        }
        Change::RevokePrefix { role, prefix } => {
            let Permission { key, range_end, .. } = permission(&prefix);
            AuthOp::RoleRevokePermission { role, key, range_end }
        }
    }))
}

async fn hash(member: &Member, password: Password) -> Result<PasswordHash, AdminError> {
    Ok(PasswordHash(member.authenticator.passwords.hash(password).await?.into()))
}

async fn has_password(member: &Member, name: &str, password: Password) -> Result<bool, AdminError> {
    let user = member.store.read(|store| store.auth().user(name).cloned());
    let user = user.ok_or(api::Error::UserNotFound)?;
    if user.no_password {
        let line = format!("user {name} was added with --no-password and cannot get a password");
        return Err(AdminError::new(StatusCode::CONFLICT, error_code::FAILED_PRECONDITION, line));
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
