//! Gives the target the source's limits. A member enforces none while its cluster has the marker role, so they need not
//! be kept off the target meanwhile.

use api::Error;
use api::etcdserverpb::{AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleListRequest};
use api::limits::{Limit, TABLE_GENERATION};
use client::limits::{LimitListRequest, LimitRemoveRequest, LimitSetRequest};

use super::side::{AttemptError, ClusterClient};
use crate::model::failure::is_unsupported;

/// Whether the role with this name stores a limit.
pub fn is_limit(role: &str) -> bool {
    Limit::from_role_name(role).is_ok()
}

/// Changes only what differs, so a second run takes nothing away from the first.
pub async fn copy(source: &ClusterClient, target: &ClusterClient) -> Result<(), AttemptError> {
    let (mut roles, wanted) = (limit_roles(source).await?, in_force(source).await?);
    let target_has_service = in_force(target).await?.is_some();
    if !target_has_service {
        roles.extend(wanted.iter().flatten().map(|limit| limit.role_name(TABLE_GENERATION)));
    }
    copy_roles(&roles, target).await?;
    let (Some(wanted), Some(present)) = (wanted, in_force(target).await?) else { return Ok(()) };
    for limit in wanted.iter().filter(|limit| !present.contains(limit)) {
        target.ask(&LimitSetRequest::from(limit)).await?;
    }
    for limit in present.iter().filter(|limit| wanted.iter().all(|it| it.target != limit.target)) {
        target.ask(&LimitRemoveRequest { target: (&limit.target).into() }).await?;
    }
    Ok(())
}

/// etcd keeps limits as roles.
async fn copy_roles(wanted: &[String], target: &ClusterClient) -> Result<(), AttemptError> {
    let present = limit_roles(target).await?;
    for name in wanted.iter().filter(|name| !present.contains(name)).cloned() {
        target.ask_unless(&AuthRoleAddRequest { name }, Error::RoleAlreadyExist).await?;
    }
    for role in present.into_iter().filter(|role| !wanted.contains(role)) {
        target.ask_unless(&AuthRoleDeleteRequest { role }, Error::RoleNotFound).await?;
    }
    Ok(())
}

async fn limit_roles(cluster: &ClusterClient) -> Result<Vec<String>, AttemptError> {
    let mut roles = cluster.ask(&AuthRoleListRequest {}).await?.roles;
    roles.retain(|role| is_limit(role));
    Ok(roles)
}

/// `None` for etcd.
async fn in_force(cluster: &ClusterClient) -> Result<Option<Vec<Limit>>, AttemptError> {
    match cluster.session.limits(LimitListRequest::default()).await {
        Ok(listed) => Ok(Some(listed.to_limits())),
        Err(error) if is_unsupported(&error) => Ok(None),
        Err(error) => Err(cluster.stop(&error)),
    }
}
