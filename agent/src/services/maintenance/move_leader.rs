//! MoveLeader: the leader hands over to a member of the operator's choice.

use api::Error;
use api::etcdserverpb::{MoveLeaderRequest, MoveLeaderResponse};
use bytes::Bytes;
use store::MemberId;

use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MoveLeaderRequest`; there is no header in the answer, as in etcd.
///
/// # Errors
/// `NotLeader` on any other member, `BadLeaderTransferee`, `TransferTookTooLong`, and those of
/// [`Access::check_root`].
pub async fn move_leader(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: MoveLeaderRequest = decode(raw)?;
    if !member.node.status().is_leader {
        return Err(Error::NotLeader.into());
    }
    access.check_root(member).await?;
    member.node.move_leader(MemberId(request.target_id)).await?;
    Ok(Frame::encode(&MoveLeaderResponse::default()))
}
