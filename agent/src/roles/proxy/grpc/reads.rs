//! Coalesces identical serializable reads that are in flight together into one upstream read.
//!
//! A read joins only one that has the same credentials and that began after the last write through this
//! proxy was answered, so it is no staler than it would be alone.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api::etcdserverpb::RangeRequest;
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt, Shared, WeakShared};
use http::request::Parts;
use http::{Request, Response};
use parking_lot::Mutex;
use prost::Message;
use transport::rpc::frame::Frame;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::{metadata, read_message, status};

use super::credentials::Credentials;
use super::messages::REQUEST_BYTES_MAX;
use super::metrics::Metrics;
use super::reply::Reply;
use crate::roles::proxy::forward;
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;

/// Abandoned reads are swept from the table when it has this many entries.
const SWEEP_AT: usize = 1024;

/// What makes two reads identical.
#[derive(Clone, PartialEq, Eq, Hash)]
struct ReadKey {
    message: Bytes,
    credentials: Credentials,
    requires_leader: bool,
    /// The number of writes that were answered before the read began.
    writes: u64,
}

type SharedRead = BoxFuture<'static, Arc<Reply>>;

/// The reads in flight.
pub struct Reads {
    members: Arc<Members<Upstream>>,
    metrics: Arc<Metrics>,
    writes: AtomicU64,
    in_flight: Mutex<HashMap<ReadKey, WeakShared<SharedRead>>>,
}

impl Reads {
    /// An empty table.
    pub fn new(members: Arc<Members<Upstream>>, metrics: Arc<Metrics>) -> Arc<Self> {
        Arc::new(Self { members, metrics, writes: AtomicU64::new(0), in_flight: Mutex::default() })
    }

    /// Notes that a call was answered that may have been a write.
    pub fn written(&self) {
        self.writes.fetch_add(1, Ordering::AcqRel);
    }

    /// Answers a `Range` call.
    pub async fn range(self: &Arc<Self>, request: Request<RequestBody>) -> Response<Answer> {
        let (head, mut body) = request.into_parts();
        let message = match read_message::read(&mut body, REQUEST_BYTES_MAX).await {
            Ok(message) => message,
            Err(failure) => return status::failure(failure.code, &failure.text),
        };
        if RangeRequest::decode(message.clone()).is_ok_and(|range| range.serializable)
            && let Some(response) = self.join(&head, message.clone()).await.answer()
        {
            return response;
        }
        // Linearizable, or too large to share and taken by another client.
        forward::call(&self.members, unary(head, message)).await
    }

    fn join(self: &Arc<Self>, head: &Parts, message: Bytes) -> Shared<SharedRead> {
        let key = ReadKey {
            message,
            credentials: Credentials::of(&head.headers),
            requires_leader: metadata::requires_leader(&head.headers),
            writes: self.writes.load(Ordering::Acquire),
        };
        let mut in_flight = self.in_flight.lock();
        if let Some(reading) = in_flight.get(&key).and_then(WeakShared::upgrade) {
            self.metrics.reads_shared.inc();
            return reading;
        }
        self.metrics.reads_forwarded.inc();
        if in_flight.len() >= SWEEP_AT {
            in_flight.retain(|_, reading| reading.upgrade().is_some());
        }
        let mut request = unary(head.clone(), key.message.clone());
        // The first client's deadline must not fail the others. The read ends when all have left.
        request.headers_mut().remove("grpc-timeout");
        let (this, finished) = (self.clone(), key.clone());
        let reading = async move {
            let reply = Reply::of(forward::call(&this.members, request).await).await;
            this.in_flight.lock().remove(&finished);
            Arc::new(reply)
        };
        let reading = reading.boxed().shared();
        if let Some(weak) = reading.downgrade() {
            in_flight.insert(key, weak);
        }
        reading
    }
}

/// A call with one encoded message.
pub fn unary(head: Parts, message: Bytes) -> Request<RequestBody> {
    Request::from_parts(head, RequestBody::Whole(Frame::message(message).into_bytes()))
}
