//! Which v3 calls are health checks, and which are admitted regardless of the caller's rates.

use api::etcdserverpb::{LeaseRevokeRequest, RangeRequest};
use bytes::Bytes;
use prost::Message;
use store::{LeaseId, QuickReadLimits};
use transport::rpc::method::Method;

use crate::member::model::core::Core;

/// etcdctl probes this key. Kubernetes, and a proxy with `--namespace`, put their prefix before it.
const HEALTH_KEY: &[u8] = b"health";

/// A read of [`HEALTH_KEY`] with a larger request or response is an ordinary read.
const HEALTH_CHECK_BYTES_MAX: usize = 1024;

/// A larger request to revoke a lease is an ordinary write.
const REVOCATION_BYTES_MAX: usize = 64;

/// The tag of a `RangeRequest`'s key, which every client encodes first.
const KEY_TAG: u8 = 0x0a;

/// A linearizable read of one key that ends in `health`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthCheck {
    /// Of exactly that key, as by `etcdctl endpoint health`.
    Endpoint,
    /// Below a prefix, as by Kubernetes.
    Prefixed,
}

impl HealthCheck {
    /// What an encoded `RangeRequest` is. Decodes it only if its key has the right ending.
    pub fn of(raw: &Bytes) -> Option<Self> {
        let [KEY_TAG, length @ ..0x80, rest @ ..] = &raw[..] else { return None };
        let key = rest.get(..usize::from(*length))?;
        if !key.ends_with(HEALTH_KEY) || raw.len() > HEALTH_CHECK_BYTES_MAX {
            return None;
        }
        let request = RangeRequest::decode(raw.clone()).ok()?;
        // A repeated field overrides the first one.
        if request.key != key
            || request.serializable
            || request.revision != 0
            || !request.range_end.is_empty()
        {
            return None;
        }
        Some(if key == HEALTH_KEY { Self::Endpoint } else { Self::Prefixed })
    }
}

/// Whether a call with the message `raw` is admitted without a charge.
pub fn is_exempt(core: &Core, method: Method, raw: &Bytes) -> bool {
    match method {
        Method::Range => is_small_health_check(core, raw),
        Method::LeaseKeepAlive => true,
        // Other clients may be waiting for the lease's locks.
        Method::LeaseRevoke => revokes_a_live_lease(core, raw),
        // The limit on watches applies instead. etcd's clients take the refusal of a watcher as final.
        Method::Watch => true,
        Method::Compact => true,
        _ => !matches!(
            method.service(),
            "etcdserverpb.KV" | "etcdserverpb.Lease" | "v3lockpb.Lock" | "v3electionpb.Election"
        ),
    }
}

fn revokes_a_live_lease(core: &Core, raw: &Bytes) -> bool {
    if raw.len() > REVOCATION_BYTES_MAX {
        return false;
    }
    let Ok(request) = LeaseRevokeRequest::decode(raw.clone()) else { return false };
    core.store.read(|store| store.has_lease(LeaseId(request.id)))
}

fn is_small_health_check(core: &Core, raw: &Bytes) -> bool {
    if HealthCheck::of(raw).is_none() {
        return false;
    }
    let Ok(request) = RangeRequest::decode(raw.clone()) else { return false };
    let small = QuickReadLimits { rows_max: 2, bytes_max: HEALTH_CHECK_BYTES_MAX };
    let response = core.store.range_quick(&request, &core.header(), small);
    matches!(response, Ok(Some(encoded)) if encoded.len() <= HEALTH_CHECK_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_linearizable_read_of_one_key_that_ends_in_health_is_a_health_check() {
        let check = |key: &'static str, range_end: &'static str, serializable| {
            let (key, range_end) = (key.into(), range_end.into());
            let request = RangeRequest { key, range_end, serializable, ..RangeRequest::default() };
            HealthCheck::of(&request.encode_to_vec().into())
        };
        assert_eq!(check("health", "", false), Some(HealthCheck::Endpoint));
        assert_eq!(check("/registry/health", "", false), Some(HealthCheck::Prefixed));
        assert_eq!(check("health", "", true), None);
        assert_eq!(check("health", "healti", false), None);
        assert_eq!(check("healthy", "", false), None);
        assert_eq!(HealthCheck::of(&Bytes::from_static(b"\x0a\x06health\x0a\x01a")), None);
    }
}
