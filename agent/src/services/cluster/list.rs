//! MemberList, serializable or linearizable, and the member list that every Cluster response carries.

use api::etcdserverpb::{Member as MemberMessage, MemberListRequest, MemberListResponse};
use bytes::Bytes;
use raft::MemberInfo;

use crate::member::admit::admission;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MemberListRequest`.
///
/// # Errors
/// Those of a linearizable read when the client asks for one.
pub async fn list(member: &Member, raw: Bytes) -> Result<Frame, Failure> {
    let request: MemberListRequest = decode(raw)?;
    if request.linearizable {
        admission::admit_read(member, false)?;
        member.node.read_index().await?;
    }
    let (header, members) = (Some(member.header_at(0)), members(member));
    Ok(Frame::encode(&MemberListResponse { header, members }))
}

/// All members, by id.
pub fn members(member: &Member) -> Vec<MemberMessage> {
    let mut members: Vec<_> = member.node.members().into_iter().map(member_message).collect();
    members.sort_by_key(|member| member.id);
    members
}

/// A member that has not started yet has neither name nor client URLs.
pub fn member_message(info: MemberInfo) -> MemberMessage {
    MemberMessage {
        id: info.id.0,
        name: info.name,
        peer_ur_ls: info.peer_urls,
        client_ur_ls: info.client_urls,
        is_learner: info.is_learner,
    }
}
