//! MemberUpdate: changes a member's peer URLs.

use api::Error;
use api::etcdserverpb::{MemberUpdateRequest, MemberUpdateResponse};
use bytes::Bytes;
use store::MemberId;

use super::{members, urls};
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MemberUpdateRequest`.
///
/// # Errors
/// `MemberBadUrls`, `MemberNotFound`, `PeerUrlExist`, and those of a membership change.
pub async fn update(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: MemberUpdateRequest = decode(raw)?;
    update_member(member, access, MemberId(request.id), &request.peer_ur_ls).await?;
    let (header, members) = (Some(member.header_at(0)), members(member));
    Ok(Frame::encode(&MemberUpdateResponse { header, members }))
}

/// Changes a member's peer URLs.
///
/// # Errors
/// As [`update`], and `PermissionDenied` without the root role.
pub async fn update_member(
    member: &Member,
    access: &Access,
    id: MemberId,
    peer_urls: &[String],
) -> Result<(), Error> {
    access.check_root(member).await?;
    let peer_urls = match urls::checked(peer_urls) {
        // `MemberNotFound` takes precedence over invalid URLs.
        Err(_) if members(member).iter().all(|known| known.id != id.0) => {
            return Err(Error::MemberNotFound);
        }
        checked => checked?,
    };
    member.node.member_update(id, peer_urls).await?;
    member.catch_up().await;
    tracing::info!(%id, "updated the peer URLs of a member");
    Ok(())
}
