//! Defragment: returns the pages freed by compaction to the file system, incrementally and without blocking
//! requests, then commits and syncs everything applied so far. It is optional: the database reuses free
//! pages, and releases them by itself beyond a quarter of its size.

use api::Error;
use api::etcdserverpb::DefragmentResponse;

use crate::member::Member;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `DefragmentRequest`; there is no header in the answer, as in etcd.
///
/// # Errors
/// Those of [`shrink_database`].
pub async fn defragment(member: &Member) -> Result<Frame, Failure> {
    let _under_way = member.metrics.maintenance.defragments();
    shrink_database(member).await?;
    Ok(Frame::encode(&DefragmentResponse::default()))
}

/// Waits until the database has freed the space of its compacted rows.
///
/// # Errors
/// `Internal` if the database fails or there is no disk space to move pages.
pub async fn shrink_database(member: &Member) -> Result<(), Error> {
    let (done, finished) = tokio::sync::oneshot::channel();
    member.node.backend().shrink(Box::new(move |outcome| {
        // The client may have given up.
        let _ = done.send(outcome);
    }));
    match finished.await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(Error::Internal(format!("etcdserver: defragment: {error}"))),
        Err(_) => Err(Error::Stopped),
    }
}
