//! The role that marks the target of an unfinished migration. Quorate lets no lease expire while it exists,
//! and its one permission names the run that may write. Nobody is granted the role.

use api::Error;
use api::authpb::Permission;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGetRequest, AuthRoleGrantPermissionRequest,
    AuthRoleListRequest, AuthRoleRevokePermissionRequest,
};
use bytes::Bytes;
use client::MIGRATION_ROLE;

use super::side::{AttemptError, ClusterClient};

/// One `migrate` run's exclusive claim on the target.
pub struct Marker {
    run: Bytes,
    has_claimed: bool,
}

impl Marker {
    /// Creates a random run ID, without claiming the target yet.
    pub fn new() -> Self {
        Self { run: format!("run-{:016x}", rand::random::<u64>()).into(), has_claimed: false }
    }

    /// Claims the target for this run; returns whether another run had claimed it.
    pub async fn claim(&mut self, target: &ClusterClient) -> Result<bool, AttemptError> {
        let name = || MIGRATION_ROLE.to_owned();
        if self.has_claimed {
            return Ok(false);
        }
        target.ask_unless(&AuthRoleAddRequest { name: name() }, Error::RoleAlreadyExist).await?;
        let earlier = runs(target).await?;
        for Permission { key, range_end, .. } in earlier.iter().cloned() {
            let request = AuthRoleRevokePermissionRequest { role: name(), key, range_end };
            target.ask_unless(&request, Error::PermissionNotGranted).await?;
        }
        let perm = Some(Permission { key: self.run.clone(), ..Default::default() });
        target.ask(&AuthRoleGrantPermissionRequest { name: name(), perm }).await?;
        self.has_claimed = true;
        Ok(!earlier.is_empty())
    }

    /// Whether this run has lost its claim. If two runs claim simultaneously, exactly one keeps it.
    pub async fn is_lost(&self, target: &ClusterClient) -> Result<bool, AttemptError> {
        Ok(self.has_claimed && runs(target).await?.first().is_none_or(|it| it.key != self.run))
    }

    /// Deletes the marker role, which makes the target an ordinary cluster.
    pub async fn release(&mut self, target: &ClusterClient) -> Result<(), AttemptError> {
        self.has_claimed = false;
        let request = AuthRoleDeleteRequest { role: MIGRATION_ROLE.to_owned() };
        target.ask_unless(&request, Error::RoleNotFound).await.map(drop)
    }
}

/// Whether a cluster is the target of an unfinished migration.
pub async fn is_marked(side: &ClusterClient) -> Result<bool, AttemptError> {
    Ok(side.ask(&AuthRoleListRequest {}).await?.roles.iter().any(|role| role == MIGRATION_ROLE))
}

async fn runs(target: &ClusterClient) -> Result<Vec<Permission>, AttemptError> {
    let request = AuthRoleGetRequest { role: MIGRATION_ROLE.to_owned() };
    Ok(target.ask_unless(&request, Error::RoleNotFound).await?.unwrap_or_default().perm)
}
