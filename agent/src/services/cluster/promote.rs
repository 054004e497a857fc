//! MemberPromote: a learner that has caught up gets its vote.

use api::etcdserverpb::{MemberPromoteRequest, MemberPromoteResponse};
use bytes::Bytes;
use store::MemberId;

use super::members;
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `MemberPromoteRequest`.
///
/// # Errors
/// `MemberNotFound`, `MemberNotLearner`, `LearnerNotReady`, and those of a membership change.
pub async fn promote(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: MemberPromoteRequest = decode(raw)?;
    access.check_root(member).await?;
    let outcome = member.node.member_promote(MemberId(request.id)).await;
    member.metrics.consensus.promotion(&outcome);
    outcome?;
    member.catch_up().await;
    tracing::info!(id = %MemberId(request.id), "promoted a member");
    let (header, members) = (Some(member.header_at(0)), members(member));
    Ok(Frame::encode(&MemberPromoteResponse { header, members }))
}
