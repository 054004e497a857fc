//! Proclaim: the leader's new value.

use api::etcdserverpb::PutRequest;
use api::v3electionpb::{LeaderKey, ProclaimRequest, ProclaimResponse};
use bytes::Bytes;

use super::{leader_missing, not_leader};
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `ProclaimRequest`.
///
/// # Errors
/// "election: not leader" when the leadership has ended, and `Unknown` with the text of whatever
/// else went wrong.
pub async fn proclaim(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let ProclaimRequest { leader, value } = decode(raw)?;
    let LeaderKey { key, rev, lease, .. } = leader.ok_or_else(leader_missing)?;
    let (lease, _) = concurrency::session(member, access, lease).await?;
    let put = PutRequest { key, value, lease, ..Default::default() };
    let header = concurrency::put_if_created_at(member, access, rev, put).await?;
    let header = Some(header.ok_or_else(not_leader)?);
    Ok(Frame::encode(&ProclaimResponse { header }))
}
