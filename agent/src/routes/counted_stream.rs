//! A response stream that records metrics: messages sent and the final status.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Buf;
use http_body::{Body, Frame as BodyFrame};
use tonic::{Code, Status};

use crate::member::request::{RequestResult, StreamContext};
use crate::metrics::GrpcMetrics;
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::method::Method;
use transport::rpc::response_body::Frames;

/// The response body of a streaming call. If it is dropped before its trailers, the call counts as
/// cancelled.
pub struct CountedStream {
    metrics: Arc<GrpcMetrics>,
    method: Method,
    context: StreamContext,
    frames: Frames,
    /// The stream's gRPC status code; set with the trailers.
    outcome: Option<Code>,
}

impl CountedStream {
    /// Counts what these frames have.
    pub fn new(
        metrics: Arc<GrpcMetrics>,
        method: Method,
        context: StreamContext,
        frames: Frames,
    ) -> Self {
        Self { metrics, method, context, frames, outcome: None }
    }

    fn count(&mut self, frame: &BodyFrame<Frame>) {
        if let Some(data) = frame.data_ref() {
            let (messages, bytes) = match self.method {
                // Watch chunks are not parsed: each counts as one message, including its prefixes.
                Method::Watch => (1, data.remaining()),
                _ => {
                    let messages = data.messages();
                    (messages as u64, data.remaining() - messages * PREFIX_BYTES)
                }
            };
            self.metrics.sent(self.method, messages, bytes);
            let renewals = if self.method == Method::LeaseKeepAlive { messages } else { 0 };
            self.context.sent(bytes, renewals);
        } else if let Some(trailers) = frame.trailers_ref() {
            let status = trailers.get("grpc-status").map(|status| status.as_bytes());
            let code = status.map_or(Code::Unknown, Code::from_bytes);
            let text = trailers.get("grpc-message").and_then(|text| text.to_str().ok());
            self.context.ended(RequestResult::Grpc(code, text.unwrap_or_default()));
            self.outcome = Some(code);
        }
    }
}

impl Body for CountedStream {
    type Data = Frame;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<BodyFrame<Frame>, Status>>> {
        let polled = self.frames.as_mut().poll_frame(context);
        if let Poll::Ready(Some(Ok(frame))) = &polled {
            self.count(frame);
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.outcome.is_some()
    }
}

impl Drop for CountedStream {
    fn drop(&mut self) {
        self.metrics.end(self.method, self.outcome.unwrap_or(Code::Cancelled));
    }
}
