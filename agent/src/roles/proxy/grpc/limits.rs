//! `--max-send-bytes` and `--max-recv-bytes`, with the error texts of grpc-go.

use bytes::Bytes;
use http::{Request, Response};
use http_body::Frame as BodyFrame;
use http_body_util::BodyExt;
use tonic::Code;
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::read_message::{self, announced};
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::status::{self, Failure};

use super::reads::unary;

/// Reads the one message of a call.
///
/// # Errors
/// `ResourceExhausted` when it is longer than `bytes_max`.
pub async fn request(
    request: Request<RequestBody>,
    bytes_max: usize,
) -> Result<Request<RequestBody>, Failure> {
    let (head, mut body) = request.into_parts();
    match read_message::read(&mut body, bytes_max).await {
        Ok(message) => Ok(unary(head, message)),
        Err(failure) if failure.code == Code::ResourceExhausted => Err(Failure::new(
            failure.code,
            failure.text.replace("grpc: received", "trying to send"),
        )),
        Err(failure) => Err(failure),
    }
}

/// Ends the response with `ResourceExhausted` at the first message that is longer than `bytes_max`.
/// Buffers nothing.
pub fn response(response: Response<Answer>, bytes_max: usize) -> Response<Answer> {
    if matches!(response.body(), Answer::Empty) {
        return response;
    }
    let mut scanner = Scanner { bytes_max, prefix: Vec::new(), unread: 0 };
    let check = move |frame: BodyFrame<Frame>| match frame.into_data() {
        Ok(data) => scanner.pass(data.into_bytes()),
        Err(trailers) => trailers,
    };
    response.map(|body| Answer::Frames(Box::pin(body.map_frame(check))))
}

/// Follows the length prefixes in a stream of bytes.
struct Scanner {
    bytes_max: usize,
    /// The part of the next prefix that has arrived.
    prefix: Vec<u8>,
    /// Bytes of the current message that have not arrived.
    unread: usize,
}

impl Scanner {
    /// The data, or the trailers to send instead. Nothing is read from a body after its trailers.
    fn pass(&mut self, data: Bytes) -> BodyFrame<Frame> {
        match self.scan(&data) {
            Ok(()) => BodyFrame::data(Frame::plain(data)),
            Err(Failure { code, text, .. }) => {
                BodyFrame::trailers(status::error_trailers(code, &text))
            }
        }
    }

    fn scan(&mut self, mut data: &[u8]) -> Result<(), Failure> {
        while !data.is_empty() {
            let skipped = self.unread.min(data.len());
            self.unread -= skipped;
            data = &data[skipped..];
            let (part, rest) = data.split_at(data.len().min(PREFIX_BYTES - self.prefix.len()));
            self.prefix.extend_from_slice(part);
            data = rest;
            if let Some(length) = announced(&self.prefix, self.bytes_max)? {
                self.prefix.clear();
                self.unread = length;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_holds_however_the_stream_is_split() {
        let message = |length| Frame::message(vec![0xff; length].into()).into_bytes();
        for (last, fits) in [(10, true), (11, false)] {
            let stream = [message(10), message(0), message(last)].concat();
            for piece in 1..=stream.len() {
                let mut scanner = Scanner { bytes_max: 10, prefix: Vec::new(), unread: 0 };
                let scanned = stream.chunks(piece).try_for_each(|data| scanner.scan(data));
                assert_eq!(scanned.is_ok(), fits, "{last} bytes in pieces of {piece}");
            }
        }
    }
}
