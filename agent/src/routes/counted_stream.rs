//! A response stream that records metrics: messages sent and the final status.

use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Buf;
use http_body::{Body, Frame as BodyFrame};
use tonic::{Code, Status};

use crate::member::record::request::StreamContext;
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::method::Method;
use transport::rpc::response_body::Frames;

/// The response body of a streaming call.
pub struct CountedStream {
    context: StreamContext,
    frames: Frames,
}

impl CountedStream {
    /// Reports `frames` to `context` as they are sent.
    pub fn new(context: StreamContext, frames: Frames) -> Self {
        Self { context, frames }
    }

    fn count(&mut self, frame: &BodyFrame<Frame>) {
        if let Some(data) = frame.data_ref() {
            let (messages, bytes) = match self.context.method() {
                // A watch's frames are plain, so their first chunk is all of them.
                Method::Watch => self.context.measure(data.chunk()),
                _ => {
                    let messages = data.messages();
                    (messages as u64, data.remaining() - messages * PREFIX_BYTES)
                }
            };
            self.context.sent(messages, bytes);
        } else if let Some(trailers) = frame.trailers_ref() {
            let status = trailers.get("grpc-status").map(|status| status.as_bytes());
            let code = status.map_or(Code::Unknown, Code::from_bytes);
            let text = trailers.get("grpc-message").and_then(|text| text.to_str().ok());
            self.context.ended(code, text.unwrap_or_default());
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
        self.context.has_ended()
    }
}
