//! HashKV: a digest of the keys up to a revision, equal on all members that compacted equally.

use api::Error;
use api::etcdserverpb::{HashKvRequest, HashKvResponse};
use bytes::Bytes;
use store::HashKv;
use tokio::time::Instant;

use crate::member::model::fault;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `HashKVRequest`; revision 0 is the current one.
///
/// # Errors
/// `Compacted`, `FutureRevision`, `Internal` when the database cannot be read.
pub async fn hash_kv(member: &Member, raw: Bytes) -> Result<Frame, Failure> {
    let request: HashKvRequest = decode(raw)?;
    let begin = Instant::now();
    let digest = match member.applied.hashes.at(request.revision) {
        Some(kept) => kept,
        None => digest(member, request.revision).await?,
    };
    member.metrics.maintenance.hash_revision.took(begin.elapsed());
    Ok(Frame::encode(&HashKvResponse {
        header: Some(member.header()),
        hash: digest.hash,
        compact_revision: digest.compact_revision,
        hash_revision: digest.hash_revision,
    }))
}

/// Works through the history on a blocking thread.
pub(super) async fn digest(member: &Member, revision: i64) -> Result<HashKv, Failure> {
    let permit = member.hashes.clone().acquire_owned().await;
    let store = member.store.clone();
    let digest = host::task::spawn_blocking(move || {
        let _permit = permit;
        store.hash_for_clients(revision)
    });
    Ok(digest.await.map_err(|_| Error::Stopped)?.map_err(fault::read)?)
}
