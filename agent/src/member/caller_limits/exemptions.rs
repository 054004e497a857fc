//! Which v3 calls are admitted regardless of the caller's rates.

use api::etcdserverpb::{LeaseRevokeRequest, RangeRequest};
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, QuickReadLimits};
use transport::rpc::method::Method;

use crate::member::Member;

/// etcdctl probes this key. Kubernetes, and a proxy with `--namespace`, put their prefix before it.
const HEALTH_KEY: &[u8] = b"health";

/// A read of [`HEALTH_KEY`] with a larger request or response is an ordinary read.
const HEALTH_CHECK_BYTES_MAX: usize = 1024;

/// A larger request to revoke a lease is an ordinary write.
const REVOCATION_BYTES_MAX: usize = 64;

/// Whether a call with the message `raw` is admitted without a charge.
pub fn is_exempt(member: &Member, method: Method, raw: &Bytes) -> bool {
    match method {
        Method::Range => is_small_health_check(member, raw),
        Method::LeaseKeepAlive => true,
        // Other clients may be waiting for the lease's locks.
        Method::LeaseRevoke => revokes_a_live_lease(member, raw),
        // The stream's messages are paced instead. etcd's clients take the refusal of a watcher as final.
        Method::Watch => true,
        Method::Compact => true,
        _ => !matches!(
            method.service(),
            "etcdserverpb.KV" | "etcdserverpb.Lease" | "v3lockpb.Lock" | "v3electionpb.Election"
        ),
    }
}

fn revokes_a_live_lease(member: &Member, raw: &Bytes) -> bool {
    if raw.len() > REVOCATION_BYTES_MAX {
        return false;
    }
    let Ok(request) = LeaseRevokeRequest::decode(raw.clone()) else { return false };
    member.store.read(|store| store.has_lease(LeaseId(request.id)))
}

fn is_small_health_check(member: &Member, raw: &Bytes) -> bool {
    if raw.len() > HEALTH_CHECK_BYTES_MAX {
        return false;
    }
    let Ok(request) = RangeRequest::decode(raw.clone()) else { return false };
    if !request.key.ends_with(HEALTH_KEY) || !request.range_end.is_empty() {
        return false;
    }
    if request.serializable || request.revision != 0 {
        return false;
    }
    let small = QuickReadLimits { rows_max: 2, bytes_max: HEALTH_CHECK_BYTES_MAX };
    let response = member.store.range_quick(&request, &member.header(), small);
    matches!(response, Ok(Some(encoded)) if encoded.len() <= HEALTH_CHECK_BYTES_MAX)
}
