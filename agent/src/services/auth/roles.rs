//! The calls about roles.

use api::Error;
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleAddResponse, AuthRoleDeleteRequest, AuthRoleDeleteResponse,
    AuthRoleGetRequest, AuthRoleGetResponse, AuthRoleGrantPermissionRequest,
    AuthRoleGrantPermissionResponse, AuthRoleListResponse, AuthRoleRevokePermissionRequest,
    AuthRoleRevokePermissionResponse,
};
use bytes::Bytes;
use store::{AuthOp, ROOT};

use super::change::{check_name, propose};
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers an `AuthRoleAddRequest`.
///
/// # Errors
/// `RoleEmpty`, `RoleAlreadyExist`, `RequestTooLarge` for a name that is too long, and those of a proposal.
pub async fn add(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthRoleAddRequest { name } = decode(raw)?;
    check_name(&name)?;
    let header = propose(member, access, AuthOp::RoleAdd { name: name.clone() }).await?;
    tracing::info!(role = name, "added a role");
    Ok(Frame::encode(&AuthRoleAddResponse { header }))
}

/// Handles an `AuthRoleGetRequest`. The user needs the root role or the requested role.
///
/// # Errors
/// `RoleNotFound`, `PermissionDenied`, and those of a linearizable read.
pub async fn get(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthRoleGetRequest { role } = decode(raw)?;
    member.node.read_index().await?;
    let permit = access.permit(member, |store, who| store.auth().check_role_get(who, &role))?;
    let perm = member.store.read(|store| {
        let found = store.auth().role(&role).ok_or(Error::RoleNotFound)?;
        Ok::<_, Error>(if role == ROOT { vec![everything()] } else { found.permissions.to_vec() })
    })?;
    permit.confirm(member)?;
    Ok(Frame::encode(&AuthRoleGetResponse { header: Some(member.header()), perm }))
}

/// What the root role may do, as etcd shows it.
fn everything() -> Permission {
    Permission {
        perm_type: Type::Readwrite.into(),
        key: Bytes::new(),
        range_end: Bytes::from_static(b"\0"),
    }
}

/// Answers an `AuthRoleListRequest`, in order of names.
///
/// # Errors
/// `PermissionDenied`, and those of a linearizable read.
pub async fn list(member: &Member, access: &Access) -> Result<Frame, Failure> {
    member.node.read_index().await?;
    let permit = access.permit(member, |store, who| store.auth().check_admin(who))?;
    let roles = member
        .store
        .read(|store| store.auth().roles().map(|role| role.name.clone()).collect::<Vec<_>>());
    permit.confirm(member)?;
    Ok(Frame::encode(&AuthRoleListResponse { header: Some(member.header()), roles }))
}

/// Answers an `AuthRoleDeleteRequest`.
///
/// # Errors
/// `RoleNotFound`, `InvalidAuthMgmt` for the root role while authentication is on, and those of a
/// proposal.
pub async fn delete(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let AuthRoleDeleteRequest { role } = decode(raw)?;
    let header = propose(member, access, AuthOp::RoleDelete { name: role.clone() }).await?;
    tracing::info!(role, "deleted a role");
    Ok(Frame::encode(&AuthRoleDeleteResponse { header }))
}

/// Answers an `AuthRoleGrantPermissionRequest`.
///
/// # Errors
/// `PermissionNotGiven`, `InvalidAuthMgmt`, `RoleNotFound`, and those of a proposal.
pub async fn grant_permission(
    member: &Member,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let AuthRoleGrantPermissionRequest { name, perm } = decode(raw)?;
    let op = AuthOp::RoleGrantPermission { role: name.clone(), permission: perm };
    let header = propose(member, access, op).await?;
    tracing::info!(role = name, "granted a permission");
    Ok(Frame::encode(&AuthRoleGrantPermissionResponse { header }))
}

/// Answers an `AuthRoleRevokePermissionRequest`.
///
/// # Errors
/// `RoleNotFound`, `PermissionNotGranted`, and those of a proposal.
pub async fn revoke_permission(
    member: &Member,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let AuthRoleRevokePermissionRequest { role, key, range_end } = decode(raw)?;
    let op = AuthOp::RoleRevokePermission { role: role.clone(), key, range_end };
    let header = propose(member, access, op).await?;
    tracing::info!(role, "revoked a permission");
    Ok(Frame::encode(&AuthRoleRevokePermissionResponse { header }))
}
