//! How members ask each other for a hash.
//!
//! | question | answer |
//! |---|---|
//! | revision (8) | hash (4), compact revision (8), hash revision (8) |
//!
//! Numbers are little endian. The answer may be an error of HashKV: compacted, or a revision that is
//! still to come.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use raft::Node;
use store::{HashKv, MemberId, SharedStore};
use tokio::sync::Semaphore;

use crate::member::fault;
use crate::member::peer_request::PeerRequest;

/// How long one member may work at a hash: it reads everything it holds.
pub const HASH_TIMEOUT: Duration = Duration::from_secs(300);

const REQUEST_BYTES: usize = 8;
const RESPONSE_BYTES: usize = 4 + 8 + 8;

/// Computes hashes for other members, one at a time.
#[derive(Debug)]
pub struct PeerHasher(Arc<Semaphore>);

impl Default for PeerHasher {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(1)))
    }
}

impl PeerHasher {
    /// Handles another member's hash request.
    ///
    /// # Errors
    /// Those of HashKV; `Internal` for a malformed request.
    pub async fn answer(
        &self,
        store: Option<Arc<SharedStore>>,
        mut question: Bytes,
    ) -> Result<Bytes, Error> {
        if question.len() != REQUEST_BYTES {
            return Err(Error::Internal("malformed hash request".to_owned()));
        }
        let revision = question.get_i64_le();
        let store = store.ok_or(Error::Stopped)?;
        let permit = self.0.clone().acquire_owned().await.map_err(|_| Error::Stopped)?;
        let digest = of_store(store, revision).await;
        drop(permit);
        digest.map(encode)
    }
}

/// The hash of a store; 0 is the current revision.
///
/// # Errors
/// Those of HashKV.
pub async fn of_store(store: Arc<SharedStore>, revision: i64) -> Result<HashKv, Error> {
    let digest = tokio::task::spawn_blocking(move || store.hash_kv(revision));
    digest.await.map_err(|_| Error::Stopped)?.map_err(fault::read)
}

/// Asks a member for its hash at a revision.
///
/// # Errors
/// The member's error, or a timeout or connection error.
pub async fn of_member(node: &Node, id: MemberId, revision: i64) -> Result<HashKv, Error> {
    let question = Bytes::copy_from_slice(&revision.to_le_bytes());
    decode(node.call_member(id, PeerRequest::HashKv as u8, question, HASH_TIMEOUT).await?)
}

fn encode(digest: HashKv) -> Bytes {
    let mut bytes = BytesMut::with_capacity(RESPONSE_BYTES);
    bytes.put_u32_le(digest.hash);
    bytes.put_i64_le(digest.compact_revision);
    bytes.put_i64_le(digest.hash_revision);
    bytes.freeze()
}

fn decode(mut answer: Bytes) -> Result<HashKv, Error> {
    if answer.len() != RESPONSE_BYTES {
        return Err(Error::Internal("malformed hash response from a member".to_owned()));
    }
    Ok(HashKv {
        hash: answer.get_u32_le(),
        compact_revision: answer.get_i64_le(),
        hash_revision: answer.get_i64_le(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn hash_round_trips_and_malformed_request_is_rejected() {
        let digest = HashKv { hash: u32::MAX, compact_revision: -1, hash_revision: i64::MAX };
        let encoded = encode(digest);
        assert_eq!(decode(encoded.clone()), Ok(digest));
        assert!(decode(encoded.slice(1..)).is_err());
        let refused = PeerHasher::default().answer(None, Bytes::from_static(b"1")).await;
        assert!(matches!(refused, Err(Error::Internal(_))));
    }
}
