//! The calls about users.

use std::mem;

use api::Error;
use api::etcdserverpb::{
    AuthUserAddRequest, AuthUserAddResponse, AuthUserChangePasswordRequest, AuthUserDeleteRequest,
    AuthUserDeleteResponse, AuthUserGetRequest, AuthUserGetResponse, AuthUserGrantRoleRequest,
    AuthUserGrantRoleResponse, AuthUserListResponse, AuthUserRevokeRoleRequest,
    AuthUserRevokeRoleResponse,
};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::password_change::{PasswordChangeRequest, PasswordChangeResponse};
use store::{AuthOp, PasswordHash};

use super::change::{check_name, propose};
use crate::member::identify::auth::Access;
use crate::member::identify::auth::passwords::Password;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// etcd's text (gRPC code `Unknown`) for a hash that is not valid base64.
const NO_HASH: &str = "auth: authentication failed, password was given for no password user";

/// Answers an `AuthUserAddRequest`. As in etcd a hash that the client has made does not count here.
///
/// # Errors
/// `UserEmpty`, `UserAlreadyExist`, `RequestTooLarge` for a name and `Unknown` for a password that
/// is too long, and those of a proposal.
pub async fn add(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let mut request: AuthUserAddRequest = decode(raw)?;
    check_name(&request.name)?;
    let password = Password::new(mem::take(&mut request.password));
    let no_password = request.options.is_some_and(|options| options.no_password);
    if request.name.is_empty() {
        return Err(Error::UserEmpty.into());
    }
    let hashed_password =
        if no_password { PasswordHash::default() } else { hash(member, password).await? };
    let name = request.name.clone();
    let op = AuthOp::UserAdd { name: request.name, hashed_password, no_password };
    let header = propose(member, access, op).await?;
    tracing::info!(user = name, no_password, "added a user");
    Ok(Frame::encode(&AuthUserAddResponse { header }))
}

/// Handles an `AuthUserGetRequest`. Allowed for the root role and for the requested user.
///
/// # Errors
/// `UserNotFound`, `PermissionDenied`, and those of a linearizable read.
pub async fn get(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: AuthUserGetRequest = decode(raw)?;
    member.node.read_index().await?;
    let permit =
        access.permit(member, |store, who| store.auth().check_user_get(who, &request.name))?;
    let roles = member.store.read(|store| {
        store.auth().user(&request.name).map(|user| user.roles.clone()).ok_or(Error::UserNotFound)
    })?;
    permit.confirm(member)?;
    Ok(Frame::encode(&AuthUserGetResponse { header: Some(member.header()), roles }))
}

/// Answers an `AuthUserListRequest`, in order of names.
///
/// # Errors
/// `PermissionDenied`, and those of a linearizable read.
pub async fn list(member: &Member, access: &Access) -> Result<Frame, Failure> {
    member.node.read_index().await?;
    let permit = access.permit(member, |store, who| store.auth().check_admin(who))?;
    let users = member
        .store
        .read(|store| store.auth().users().map(|user| user.name.clone()).collect::<Vec<_>>());
    permit.confirm(member)?;
    Ok(Frame::encode(&AuthUserListResponse { header: Some(member.header()), users }))
}

/// Answers an `AuthUserDeleteRequest`.
///
/// # Errors
/// `UserNotFound`, `InvalidAuthMgmt` for root while authentication is on, and those of a proposal.
pub async fn delete(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthUserDeleteRequest { name } = decode(raw)?;
    let header = propose(member, access, AuthOp::UserDelete { name: name.clone() }).await?;
    tracing::info!(user = name, "deleted a user");
    Ok(Frame::encode(&AuthUserDeleteResponse { header }))
}

/// Answers an `AuthUserChangePasswordRequest`. As in etcd the client's own hash counts when it
/// sends no password, and the call succeeds without effect for a user without a password.
///
/// # Errors
/// `UserNotFound`, `Unknown` for a password that is too long, and those of a proposal.
pub async fn change_password(
    member: &Member,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let PasswordChangeRequest { password, wants_effect, .. } = decode(raw.clone())?;
    // Wipes this second copy.
    drop(Password::new(password));
    let mut request: AuthUserChangePasswordRequest = decode(raw)?;
    let given = !request.password.is_empty();
    let password = Password::new(mem::take(&mut request.password));
    let hashed_password = if given {
        hash(member, password).await?
    } else {
        PasswordHash(
            STANDARD
                .decode(&request.hashed_password)
                .map_err(|_| Error::Unknown(NO_HASH.to_owned()))?
                .into(),
        )
    };
    let name = request.name.clone();
    let op = AuthOp::UserChangePassword { name: request.name, hashed_password };
    let header = propose(member, access, op).await?;
    let has_effect = member.store.read(|store| store.auth().user(&name).map(|it| !it.no_password));
    if has_effect == Some(false) {
        tracing::warn!(
            user = name,
            "ignored a new password: the user was added with --no-password"
        );
    } else {
        tracing::info!(user = name, "changed the password of a user");
    }
    let has_effect = if wants_effect { has_effect } else { None };
    Ok(Frame::encode(&PasswordChangeResponse { header, has_effect }))
}

/// Answers an `AuthUserGrantRoleRequest`.
///
/// # Errors
/// `UserNotFound`, `RoleNotFound`, and those of a proposal.
pub async fn grant_role(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthUserGrantRoleRequest { user, role } = decode(raw)?;
    let op = AuthOp::UserGrantRole { user: user.clone(), role: role.clone() };
    let header = propose(member, access, op).await?;
    tracing::info!(user, role, "granted a role");
    Ok(Frame::encode(&AuthUserGrantRoleResponse { header }))
}

/// Answers an `AuthUserRevokeRoleRequest`.
///
/// # Errors
/// `UserNotFound`, `RoleNotGranted`, `InvalidAuthMgmt` for root's own role while authentication is
/// on, and those of a proposal.
pub async fn revoke_role(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthUserRevokeRoleRequest { name, role } = decode(raw)?;
    let op = AuthOp::UserRevokeRole { user: name.clone(), role: role.clone() };
    let header = propose(member, access, op).await?;
    tracing::info!(user = name, role, "revoked a role");
    Ok(Frame::encode(&AuthUserRevokeRoleResponse { header }))
}

async fn hash(member: &Member, password: Password) -> Result<PasswordHash, Error> {
    let hash = member.authenticator.passwords.hash(password).await?;
    Ok(PasswordHash(hash.into()))
}
