//! AuthEnable, AuthDisable, AuthStatus.

use api::etcdserverpb::{AuthDisableResponse, AuthEnableResponse, AuthStatusResponse};
use store::AuthOp;

use super::change;
use crate::member::Member;
use crate::member::identify::auth::Access;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers an `AuthEnableRequest`.
///
/// # Errors
/// `RootUserNotExist`, `RootRoleNotExist`, and those of a proposal.
pub async fn enable(member: &Member, access: &Access) -> Result<Frame, Failure> {
    let header = change::propose(member, access, AuthOp::Enable).await?;
    tracing::info!("authentication is enabled");
    Ok(Frame::encode(&AuthEnableResponse { header }))
}

/// Answers an `AuthDisableRequest`.
///
/// # Errors
/// Those of a proposal.
pub async fn disable(member: &Member, access: &Access) -> Result<Frame, Failure> {
    let header = change::propose(member, access, AuthOp::Disable).await?;
    tracing::info!("authentication is disabled");
    Ok(Frame::encode(&AuthDisableResponse { header }))
}

/// Answers an `AuthStatusRequest`, to everybody (as etcd since 3.7).
///
/// # Errors
/// Those of a linearizable read.
pub async fn status(member: &Member) -> Result<Frame, Failure> {
    member.node.read_index().await?;
    let (enabled, auth_revision) =
        member.store.read(|store| (store.auth().is_enabled(), store.auth().revision()));
    let header = Some(member.header());
    Ok(Frame::encode(&AuthStatusResponse { header, enabled, auth_revision }))
}
