//! Campaign: answered when the election is won.

use api::etcdserverpb::PutRequest;
use api::v3electionpb::{CampaignRequest, CampaignResponse, LeaderKey};
use bytes::Bytes;

use super::not_leader;
use crate::member::identify::auth::Access;
use crate::member::{Member, decode};
use crate::services::concurrency::{self, Queue, Waiter};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `CampaignRequest`. Cancelling it removes the candidate, unless it already led. A candidate that
/// campaigns again with the same lease keeps its key, which gets the new value.
///
/// # Errors
/// `Unknown` with the underlying error's text; "election: not leader" if the candidate's key was deleted
/// while it waited. (etcd wrongly reports that candidate as the leader.)
pub async fn campaign(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let CampaignRequest { name, lease, value } = decode(raw)?;
    let queue = Queue::named(&name);
    let mut waiter = Waiter::enqueue(member, access, queue, lease, value.clone()).await?;
    if waiter.found.as_ref().is_some_and(|found| found.value != value) {
        let put = PutRequest {
            key: waiter.key.clone(),
            value,
            lease: waiter.lease,
            ..Default::default()
        };
        let written = concurrency::put_if_created_at(member, access, waiter.revision, put).await?;
        written.ok_or_else(not_leader)?;
    }
    waiter.acquire(member, access).await?.ok_or_else(not_leader)?;
    let leader =
        LeaderKey { name, key: waiter.key.clone(), rev: waiter.revision, lease: waiter.lease };
    let response = CampaignResponse { header: Some(waiter.taken), leader: Some(leader) };
    waiter.keep();
    Ok(Frame::encode(&response))
}
