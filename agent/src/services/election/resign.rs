//! Resign: the leader steps down and the next candidate takes over.

use api::v3electionpb::{LeaderKey, ResignRequest, ResignResponse};
use bytes::Bytes;

use super::leader_missing;
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `ResignRequest`. Succeeds even if the leadership has already ended.
///
/// # Errors
/// `Unknown` with the text of whatever went wrong.
pub async fn resign(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let ResignRequest { leader } = decode(raw)?;
    let LeaderKey { key, rev, .. } = leader.ok_or_else(leader_missing)?;
    let header = concurrency::delete_if_created_at(member, access, rev, key).await?;
    Ok(Frame::encode(&ResignResponse { header: Some(header) }))
}
