//! The response to a unary call, buffered up to a bound so that it can be inspected or shared.

use api::etcdserverpb::ResponseHeader;
use bytes::{BufMut, Bytes, BytesMut};
use futures::{StreamExt, stream};
use http::{HeaderMap, Response};
use http_body::Frame as BodyFrame;
use http_body_util::{BodyExt, BodyStream, StreamBody};
use parking_lot::Mutex;
use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use tonic::{Code, Status};
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::response_body::Answer;
use transport::rpc::status;

/// Buffering stops with the frame that passes this size; the rest is streamed.
const BUFFERED_BYTES_MAX: usize = 1 << 20;

/// The field number of the header in every response of the KV service.
const HEADER_FIELD: u32 = 1;

/// A member's response.
pub struct Reply {
    headers: HeaderMap,
    start: Bytes,
    end: End,
}

enum End {
    /// The whole response is buffered; these are its trailers.
    Buffered(Option<HeaderMap>),
    /// The unread rest of the response, until one client takes it.
    Unread(Mutex<Option<Answer>>),
}

impl Reply {
    /// Reads the start of a response, which usually is all of it.
    pub async fn of(response: Response<Answer>) -> Self {
        let (head, mut body) = response.into_parts();
        let mut start = BytesMut::new();
        let end = loop {
            if start.len() > BUFFERED_BYTES_MAX {
                break End::Unread(Mutex::new(Some(body)));
            }
            match body.frame().await.map(|frame| frame.map(BodyFrame::into_data)) {
                Some(Ok(Ok(data))) => start.put(data),
                Some(Ok(Err(frame))) => break End::Buffered(frame.into_trailers().ok()),
                Some(Err(error)) => {
                    start.clear();
                    let trailers = status::error_trailers(Code::Unavailable, error.message());
                    break End::Buffered(Some(trailers));
                }
                None => break End::Buffered(None),
            }
        };
        Self { headers: head.headers, start: start.freeze(), end }
    }

    /// The response for one client. A response that is not buffered whole is returned only once.
    pub fn answer(&self) -> Option<Response<Answer>> {
        let (trailers, unread) = match &self.end {
            End::Buffered(trailers) => (trailers.clone(), Answer::Empty),
            End::Unread(body) => (None, body.lock().take()?),
        };
        let data =
            (!self.start.is_empty()).then(|| BodyFrame::data(Frame::plain(self.start.clone())));
        let is_empty = data.is_none() && trailers.is_none();
        let buffered = data.into_iter().chain(trailers.map(BodyFrame::trailers));
        let frames = stream::iter(buffered.map(Ok::<_, Status>)).chain(BodyStream::new(unread));
        let mut response = Response::new(if is_empty {
            Answer::Empty
        } else {
            Answer::Frames(Box::pin(StreamBody::new(frames)))
        });
        *response.headers_mut() = self.headers.clone();
        Some(response)
    }

    /// The store's revision in the response header: `None` for an error, 0 when the header is not in
    /// the buffered part.
    pub fn revision(&self) -> Option<i64> {
        let mut fields = self.start.get(PREFIX_BYTES..)?;
        while let Ok((field, kind)) = decode_key(&mut fields) {
            if field == HEADER_FIELD {
                let header = ResponseHeader::decode_length_delimited(fields);
                return Some(header.map_or(0, |header| header.revision));
            }
            if skip_field(kind, field, &mut fields, DecodeContext::default()).is_err() {
                break;
            }
        }
        Some(0)
    }
}

#[cfg(test)]
mod tests {
    use transport::rpc::response_body;

    use super::*;

    async fn of_pieces(count: usize) -> Reply {
        let piece = |_| Ok(Frame::plain(vec![7; BUFFERED_BYTES_MAX / 2].into()));
        let body = Answer::Frames(response_body::frames(stream::iter((0..count).map(piece))));
        Reply::of(Response::new(body)).await
    }

    #[tokio::test]
    async fn a_small_response_is_shared_and_a_large_one_streams_to_one_client() {
        let small = of_pieces(1).await;
        assert!(small.answer().is_some() && small.answer().is_some());
        let large = of_pieces(20).await;
        assert!(large.start.len() < 2 * BUFFERED_BYTES_MAX);
        let whole = large.answer().expect("the first").collect().await.expect("intact");
        assert!(whole.trailers().is_some() && large.answer().is_none());
        assert_eq!(whole.to_bytes().len(), 10 * BUFFERED_BYTES_MAX);
    }
}
