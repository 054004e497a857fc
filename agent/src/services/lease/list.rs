//! LeaseLeases: lists the leases that this member knows. The leader sorts them by expiry.

use api::etcdserverpb::{LeaseLeasesResponse, LeaseStatus};
use store::LeaseId;

use crate::member::Member;
use crate::member::identify::auth::Access;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Handles a `LeaseLeasesRequest`. As in etcd, it needs no quorum.
///
/// # Errors
/// `PermissionDenied` when a key on any lease may not be read.
pub fn leases(member: &Member, access: &Access) -> Result<Frame, Failure> {
    let right = access.permit(member, |store, who| store.check_leases(who))?;
    let ids = member.lessor.by_expiry().unwrap_or_else(|_elsewhere| {
        let leases = member.store.read(|store| store.leases());
        leases.into_iter().map(|(id, _)| id).collect()
    });
    right.confirm(member)?;
    let leases = ids.into_iter().map(|LeaseId(id)| LeaseStatus { id }).collect();
    Ok(Frame::encode(&LeaseLeasesResponse { header: Some(member.header()), leases }))
}
