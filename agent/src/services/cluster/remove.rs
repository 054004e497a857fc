//! MemberRemove: removes a member permanently. Its ID is never reused.

use api::Error;
use api::etcdserverpb::{MemberRemoveRequest, MemberRemoveResponse};
use bytes::Bytes;
use store::MemberId;

use super::members;
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MemberRemoveRequest`.
///
/// # Errors
/// `MemberNotFound`, and those of a membership change.
pub async fn remove(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: MemberRemoveRequest = decode(raw)?;
    remove_member(member, access, MemberId(request.id)).await?;
    let (header, mut members) = (Some(member.header_at(0)), members(member));
    members.retain(|left| left.id != request.id);
    Ok(Frame::encode(&MemberRemoveResponse { header, members }))
}

/// Removes a member.
///
/// # Errors
/// As [`remove`], and `PermissionDenied` without the root role.
pub async fn remove_member(member: &Member, access: &Access, id: MemberId) -> Result<(), Error> {
    access.check_root(member).await?;
    member.node.member_remove(id).await?;
    // A member that removed itself receives no more entries and must respond before it exits.
    if id.0 != member.id() {
        member.catch_up().await;
    }
    tracing::info!(%id, "removed a member");
    Ok(())
}
