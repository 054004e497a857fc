//! Which v3 calls are admitted regardless of the caller's rates.

use api::etcdserverpb::{LeaseRevokeRequest, RangeRequest};
use api::v3electionpb::ResignRequest;
use api::v3lockpb::UnlockRequest;
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, QuickReadLimits};
use transport::rpc::method::Method;

use crate::member::{Member, readiness};

/// A read of the key `health` with a larger request or response is an ordinary read.
const HEALTH_CHECK_BYTES_MAX: usize = 1024;

/// A larger request to release a lease or a lock is an ordinary write.
const RELEASE_BYTES_MAX: usize = 4096;

/// Whether a call with the message `raw` is admitted without a charge.
pub fn is_exempt(member: &Member, method: Method, raw: &Bytes) -> bool {
    match method {
        Method::Range => is_small_health_check(member, raw),
        Method::LeaseKeepAlive => true,
        // Other clients may be waiting for the lock.
        Method::LeaseRevoke | Method::Unlock | Method::ElectionResign => {
            raw.len() <= RELEASE_BYTES_MAX && releases_something(member, method, raw.clone())
        }
        // The stream's messages are paced instead. etcd's clients take the refusal of a watcher as final.
        Method::Watch => true,
        Method::Compact => true,
        _ => !matches!(
            method.service(),
            "etcdserverpb.KV" | "etcdserverpb.Lease" | "v3lockpb.Lock" | "v3electionpb.Election"
        ),
    }
}

fn releases_something(member: &Member, method: Method, raw: Bytes) -> bool {
    member.store.read(|store| match method {
        Method::LeaseRevoke => LeaseRevokeRequest::decode(raw)
            .is_ok_and(|request| store.has_lease(LeaseId(request.id))),
        Method::Unlock => {
            UnlockRequest::decode(raw).is_ok_and(|request| store.has_key(&request.key))
        }
        _ => {
            let leader = ResignRequest::decode(raw).ok().and_then(|request| request.leader);
            leader.is_some_and(|leader| store.has_key(&leader.key))
        }
    })
}

fn is_small_health_check(member: &Member, raw: &Bytes) -> bool {
    if raw.len() > HEALTH_CHECK_BYTES_MAX || !readiness::is_health_check(raw) {
        return false;
    }
    let Ok(request) = RangeRequest::decode(raw.clone()) else { return false };
    // A message can repeat the key field, and then the last key is read.
    if request.key != "health" || request.revision != 0 {
        return false;
    }
    let small = QuickReadLimits { rows_max: 2, bytes_max: HEALTH_CHECK_BYTES_MAX };
    let response = member.store.range_quick(&request, &member.header(), small);
    matches!(response, Ok(Some(encoded)) if encoded.len() <= HEALTH_CHECK_BYTES_MAX)
}
