//! What members ask the leader about leases: only it knows the deadlines.
//!
//! | question | answer |
//! |---|---|
//! | renew: lease ids, 8 bytes little endian each | time to live in seconds, 8 bytes each; 0 is unknown |
//! | what is left: `LeaseTimeToLiveRequest` | `LeaseTimeToLiveResponse` without header |

use std::time::Duration;

use api::Error;
use api::etcdserverpb::{LeaseTimeToLiveRequest, LeaseTimeToLiveResponse};
use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use store::{LeaseId, SharedStore};

use crate::member::Member;
use crate::member::execute::lessor::Lessor;

/// How long a renewal waits for this member to apply, if its lease is unknown or being revoked. The client's other
/// renewals wait behind it, so this is well below the shortest TTL.
const CATCH_UP_MAX: Duration = Duration::from_millis(500);

/// Renews leases for another member, or for this one, if it leads. A renewal counts only once the lease's
/// checkpoint is cleared: the next leader would otherwise expire the lease early.
///
/// # Errors
/// `NotPrimaryLessor` when this member does not lead; `Internal` for a malformed request; those of a proposal.
pub async fn renew(member: &Member, payload: &[u8]) -> Result<Bytes, Error> {
    host::step("leadership confirmed").await;
    let ids: Vec<LeaseId> = read_numbers(payload)?.map(LeaseId).collect();
    let is_revoking = member.node.is_revoking(ids.iter().copied());
    let mut renewed = member.lessor.renew(ids.iter().copied())?;
    if is_revoking || renewed.has_unknown() {
        // A follower may have applied and acknowledged the revocation or the grant before this member has.
        let caught_up = tokio::time::timeout(CATCH_UP_MAX, member.node.read_index()).await;
        caught_up.map_err(|_| Error::Timeout)??;
        renewed = member.lessor.renew(ids.iter().copied())?;
    }
    if let Some(term) = renewed.uncleared_in {
        member.lessor.clear_checkpoints(&member.node, term, &ids).await?;
    }
    Ok(numbers(renewed.ttls_s))
}

/// Handles a peer's request for the remaining TTL of a lease.
///
/// # Errors
/// Those of [`renew`].
pub async fn time_to_live(member: &Member, payload: Bytes) -> Result<Bytes, Error> {
    let request = LeaseTimeToLiveRequest::decode(payload)
        .map_err(|error| Error::Internal(format!("malformed peer request: {error}")))?;
    // The member that the client called may have applied more than this one.
    member.node.read_index().await?;
    let response = look_up(&member.lessor, &member.store, &request)?;
    Ok(response.encode_to_vec().into())
}

/// An unknown lease has a TTL of -1 and is not an error, as in etcd.
fn look_up(
    lessor: &Lessor,
    store: &SharedStore,
    request: &LeaseTimeToLiveRequest,
) -> Result<LeaseTimeToLiveResponse, Error> {
    let id = LeaseId(request.id);
    let remaining_ms = lessor.remaining_ms(id)?;
    let info = store.read(|store| store.lease(id));
    let (Some(remaining_ms), Some(info)) = (remaining_ms, info) else {
        return Ok(LeaseTimeToLiveResponse { id: request.id, ttl: -1, ..Default::default() });
    };
    let keys = if request.keys { info.keys.into_iter().map(Bytes::from).collect() } else { vec![] };
    Ok(LeaseTimeToLiveResponse {
        id: request.id,
        ttl: (remaining_ms / 1000) as i64,
        granted_ttl: info.ttl_s,
        keys,
        ..Default::default()
    })
}

/// Encodes numbers for the wire: 8 bytes each, little endian.
pub(super) fn numbers(values: impl IntoIterator<Item = i64>) -> Bytes {
    let mut bytes = BytesMut::new();
    values.into_iter().for_each(|value| bytes.put_i64_le(value));
    bytes.freeze()
}

/// The inverse of [`numbers`].
///
/// # Errors
/// `Internal` when the length is not a multiple of eight.
pub(super) fn read_numbers(bytes: &[u8]) -> Result<impl Iterator<Item = i64> + '_, Error> {
    let (numbers, []) = bytes.as_chunks() else {
        return Err(Error::Internal("malformed list of numbers from a member".to_owned()));
    };
    Ok(numbers.iter().copied().map(i64::from_le_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_list_round_trips() {
        let values = [0, -1, i64::MAX, 7];
        let bytes = numbers(values);
        assert_eq!(read_numbers(&bytes).expect("whole").collect::<Vec<_>>(), values);
        assert!(read_numbers(&bytes[1..]).is_err());
    }
}
