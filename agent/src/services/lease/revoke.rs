//! LeaseRevoke: deletes a lease and its keys in one revision.

use api::etcdserverpb::LeaseRevokeRequest;
use bytes::Bytes;
use store::{LeaseId, Op, Reply};

use crate::member::identify::auth::Access;
use crate::member::model::fault;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `LeaseRevokeRequest`.
///
/// # Errors
/// `LeaseNotFound`, `PermissionDenied` when a key on it may not be written, and those of a proposal.
pub async fn revoke(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: LeaseRevokeRequest = decode(raw)?;
    let lease = LeaseId(request.id);
    access.check(member, |store, who| store.check_lease_revoke(who, lease)).await?;
    let command = member.command_of(access, Op::LeaseRevoke(vec![lease]))?;
    match member.propose(access, command).await? {
        Reply::LeaseRevoke(mut response, _) => {
            member.complete(&mut response.header);
            Ok(Frame::encode(&response))
        }
        _ => Err(fault::mismatched_reply().into()),
    }
}
