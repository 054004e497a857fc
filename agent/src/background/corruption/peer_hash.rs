//! How members ask each other for a hash.
//!
//! | question | answer |
//! |---|---|
//! | revision (8) | hash (4), compact revision (8), hash revision (8) |
//!
//! Numbers are little endian. The answer may be an error of HashKV: compacted, or a revision that is
//! still to come. A request for the v2 hash has the v2 index in the place of the revision.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use raft::Node;
use store::v2::Index;
use store::{HashKv, MemberId, SharedStore};
use tokio::sync::Semaphore;

use crate::member::model::fault;
use crate::member::model::peer_request::PeerRequest;

/// Timeout for one member's hash of a small database.
pub const HASH_TIMEOUT: Duration = Duration::from_secs(300);
/// A hash reads all of the member's data, so the timeout for a large database assumes this speed.
const HASHED_BYTES_PER_S_MIN: u64 = 20_000_000;

const REQUEST_BYTES: usize = 8;
const RESPONSE_BYTES: usize = 4 + 8 + 8;

/// How long a member waits until it has applied the v2 index that it is asked about.
const V2_WAIT_MAX: Duration = Duration::from_secs(1);
const V2_WAIT_STEP: Duration = Duration::from_millis(20);

/// The data that a hash covers. The two are compared separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keyspace {
    /// The v3 keys, up to a revision.
    V3,
    /// The v2 keys, users and roles, at a v2 index.
    V2,
}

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

    /// Handles another member's request for the v2 hash.
    ///
    /// # Errors
    /// `FutureRevision` or `Compacted` if the hash at that index is unknown; `Internal` for a malformed request.
    pub async fn answer_v2(
        store: Option<Arc<SharedStore>>,
        mut question: Bytes,
    ) -> Result<Bytes, Error> {
        if question.len() != REQUEST_BYTES {
            return Err(Error::Internal("malformed hash request".to_owned()));
        }
        let (index, store) = (Index(question.get_u64_le()), store.ok_or(Error::Stopped)?);
        let applied = async {
            while store.read(|store| store.v2().index()) < index {
                tokio::time::sleep(V2_WAIT_STEP).await;
            }
        };
        tokio::time::timeout(V2_WAIT_MAX, applied).await.map_err(|_| Error::FutureRevision)?;
        store.read(|store| v2_hash(store.v2(), index)).map(encode).ok_or(Error::Compacted)
    }
}

/// The current hash of a store's v2 data; `None` if there has been no v2 write.
pub fn of_v2(store: &SharedStore) -> Option<HashKv> {
    store.read(|store| v2_hash(store.v2(), store.v2().index())).filter(|it| it.hash_revision > 0)
}

fn v2_hash(tree: &store::v2::Tree, index: Index) -> Option<HashKv> {
    let hash_revision = index.0.cast_signed();
    tree.hash_at(index).map(|hash| HashKv { hash, compact_revision: 0, hash_revision })
}

/// The hash of a store; 0 is the current revision.
///
/// # Errors
/// Those of HashKV.
pub async fn of_store(store: Arc<SharedStore>, revision: i64) -> Result<HashKv, Error> {
    let digest = host::task::spawn_blocking(move || store.hash_kv(revision));
    digest.await.map_err(|_| Error::Stopped)?.map_err(fault::read)
}

/// Asks a member for its hash at a revision.
///
/// # Errors
/// The member's error, or a timeout or connection error.
pub async fn of_member(
    node: &Node,
    id: MemberId,
    keyspace: Keyspace,
    revision: i64,
) -> Result<HashKv, Error> {
    let request = match keyspace {
        Keyspace::V3 => PeerRequest::HashKv,
        Keyspace::V2 => PeerRequest::HashV2,
    };
    let question = Bytes::copy_from_slice(&revision.to_le_bytes());
    let timeout = hash_timeout(node.data_bytes());
    decode(node.call_member(id, request as u8, question, timeout).await?)
}

fn hash_timeout(database_bytes: u64) -> Duration {
    HASH_TIMEOUT.max(Duration::from_secs(database_bytes / HASHED_BYTES_PER_S_MIN))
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

    #[test]
    fn a_large_database_gets_more_time_for_its_hash() {
        assert_eq!(hash_timeout(2 << 30), HASH_TIMEOUT);
        assert_eq!(hash_timeout(30_000_000_000), Duration::from_secs(1500));
    }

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
