//! MemberList, serializable or linearizable.

use api::etcdserverpb::{MemberListRequest, MemberListResponse};
use bytes::Bytes;

use super::members;
use crate::member::{Member, admission, decode};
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
