//! LeaseTimeToLive: gets the remaining TTL from the leader.

use api::etcdserverpb::{LeaseTimeToLiveRequest, LeaseTimeToLiveResponse};
use bytes::Bytes;
use store::LeaseId;

use crate::member::identify::auth::Access;
use crate::member::model::peer_request::PeerRequest;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `LeaseTimeToLiveRequest`. Any user may get the remaining TTL; listing the keys requires read
/// permission on them.
///
/// # Errors
/// Those of a request to the leader; `PermissionDenied` if keys are requested and one is not readable. An
/// unknown lease is not an error: its TTL is -1.
pub async fn time_to_live(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    // Reject a malformed request here instead of forwarding it.
    let request: LeaseTimeToLiveRequest = decode(raw.clone())?;
    // Permissions are checked against the keys that the lease has now.
    member.node.read_index().await?;
    let lease = LeaseId(request.id);
    let right = access.permit(member, |store, who| {
        if request.keys {
            store.check_lease_time_to_live(who, lease)
        } else {
            store.auth().check_any_user(who)
        }
    })?;
    let answer = member.node.call_leader(PeerRequest::LeaseTimeToLive as u8, raw).await?;
    let mut response: LeaseTimeToLiveResponse = decode(answer)?;
    right.confirm(member)?;
    // The leader may have attached keys that were not there when this member looked.
    access.ask(member, |store, who| {
        response.keys.iter().try_for_each(|key| store.auth().check_read(who, key, b""))
    })?;
    response.header = Some(member.header());
    Ok(Frame::encode(&response))
}
