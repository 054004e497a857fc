//! MemberAdd: adds a voter or learner before its process starts.

use api::Error;
use api::etcdserverpb::{MemberAddRequest, MemberAddResponse};
use bytes::Bytes;
use raft::MemberInfo;

use super::{member_message, members, urls};
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MemberAddRequest`.
///
/// # Errors
/// `MemberBadUrls`, and those of a membership change.
pub async fn add(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: MemberAddRequest = decode(raw)?;
    let added = add_member(member, access, &request.peer_ur_ls, request.is_learner).await?;
    Ok(Frame::encode(&MemberAddResponse {
        header: Some(member.header_at(0)),
        member: Some(member_message(added)),
        members: members(member),
    }))
}

/// Adds a member and returns it as it was listed.
///
/// # Errors
/// As [`add`], and `PermissionDenied` without the root role.
pub async fn add_member(
    member: &Member,
    access: &Access,
    peer_urls: &[String],
    is_learner: bool,
) -> Result<MemberInfo, Error> {
    access.check_root(member).await?;
    let added = member.node.member_add(urls::checked(peer_urls)?, is_learner).await?;
    member.catch_up().await;
    tracing::info!(id = %added.id, learner = is_learner, "added a member");
    Ok(added)
}
