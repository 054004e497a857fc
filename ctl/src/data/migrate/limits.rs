//! Keeps limits off the target while the migration writes to it.
//!
//! The source may have raised a limit since the snapshot, and the replay sends the writes of all its clients as one
//! caller. Limits are stored as roles, so this needs only etcd's API and works with an etcd on either side.

use api::Error;
use api::etcdserverpb::{AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleListRequest};
use api::limits::Limit;
use client::MIGRATION_ROLE;

use super::side::{AttemptError, ClusterClient};

/// Whether the role with this name stores a limit.
pub fn is_limit(role: &str) -> bool {
    Limit::from_role_name(role).is_ok()
}

/// Removes the target's limits. A cluster without the marker role keeps them: it may be `--to` by mistake.
pub async fn remove_if_marked(target: &ClusterClient) -> Result<(), AttemptError> {
    let roles = target.ask(&AuthRoleListRequest {}).await?.roles;
    if !roles.iter().any(|role| role == MIGRATION_ROLE) {
        return Ok(());
    }
    for role in roles.into_iter().filter(|role| is_limit(role)) {
        target.ask_unless(&AuthRoleDeleteRequest { role }, Error::RoleNotFound).await?;
    }
    Ok(())
}

/// Gives the target the source's limits. Only administration and lease renewals, which are never limited, may follow.
pub async fn copy(source: &ClusterClient, target: &ClusterClient) -> Result<(), AttemptError> {
    let roles = source.ask(&AuthRoleListRequest {}).await?.roles;
    for name in roles.into_iter().filter(|role| is_limit(role)) {
        target.ask_unless(&AuthRoleAddRequest { name }, Error::RoleAlreadyExist).await?;
    }
    Ok(())
}
