//! Leader: returns the current leader of an election.

use api::v3electionpb::{LeaderRequest, LeaderResponse};
use bytes::Bytes;

use super::no_leader;
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency::{self, Queue};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `LeaderRequest`.
///
/// # Errors
/// "election: no leader", and `Unknown` with the text of whatever else went wrong.
pub async fn leader(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let LeaderRequest { name } = decode(raw)?;
    let mut found = concurrency::first_of(member, access, &Queue::named(&name), 0).await?;
    let kv = found.kvs.pop().ok_or_else(no_leader)?;
    Ok(Frame::encode(&LeaderResponse { header: found.header, kv: Some(kv) }))
}
