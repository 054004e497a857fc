//! The JSON values of a request body, one by one, as they arrive.

use std::pin::Pin;
use std::time::Duration;

use api::schema::Message;
use bytes::{Buf, Bytes, BytesMut};
use http_body::Body;
use tonic::Code;

use super::decode::{self, is_blank};
use super::errors;
use transport::rpc::status::Failure;

/// Timeout for the rest of a value after its first byte, and for the whole first value of a request. It
/// bounds how long a stalled client holds resources.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// JSON is larger than the protobuf message: base64 adds a third, plus the field names.
const JSON_BYTES_PER_BYTE: usize = 2;

/// After an oversized value, up to this many bytes are discarded, so that a client that writes before
/// reading gets the error instead of a broken connection.
const DROPPED_BYTES_MAX: usize = 64 << 20;

/// The maximum JSON size, in bytes, of a message of `message_bytes_max` bytes.
pub fn json_bytes_max(message_bytes_max: usize) -> usize {
    message_bytes_max.saturating_mul(JSON_BYTES_PER_BYTE)
}

/// Reads messages off a body.
pub struct Requests<B> {
    body: B,
    message: &'static Message,
    message_bytes_max: usize,
    unread: BytesMut,
    scan: Scan,
    /// The first message must arrive within the timeout.
    is_urgent: bool,
}

impl<B> Requests<B>
where
    B: Body<Data = Bytes> + Unpin,
{
    /// Messages of one kind, each at most `message_bytes_max` long.
    pub fn new(body: B, message: &'static Message, message_bytes_max: usize) -> Self {
        let (unread, scan) = (BytesMut::new(), Scan::default());
        Self { body, message, message_bytes_max, unread, scan, is_urgent: false }
    }

    /// Applies the timeout to the first message too, for clients that hold a scarce resource such as a
    /// WebSocket.
    pub fn urgent(self) -> Self {
        Self { is_urgent: true, ..self }
    }

    /// The next message; `None` at the end of the body.
    ///
    /// # Errors
    /// `InvalidArgument` when it is not such a message, `ResourceExhausted` when it is too long,
    /// `DeadlineExceeded` when it does not arrive. Nothing can be read after an error.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        if !self.skip_blanks().await? {
            return Ok(None);
        }
        let json = tokio::time::timeout(ARRIVAL_TIMEOUT, self.value())
            .await
            .unwrap_or_else(|_| Err(late()))?;
        let encoded = decode::decode(self.message, &json)
            .map_err(|error| errors::invalid(error.to_string()))?;
        if encoded.len() > self.message_bytes_max {
            return Err(too_long(&encoded.len().to_string(), self.message_bytes_max));
        }
        Ok(Some(encoded))
    }

    /// The first message of a stream.
    ///
    /// # Errors
    /// As [`Self::next`]; `DeadlineExceeded` also when it is urgent and nothing has come at all.
    pub async fn first(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        if self.is_urgent {
            return tokio::time::timeout(ARRIVAL_TIMEOUT, self.next())
                .await
                .unwrap_or_else(|_| Err(late()));
        }
        self.next().await
    }

    /// The one message of a call; no value at all is an empty one, and what follows is not read.
    ///
    /// # Errors
    /// As [`Self::first`] when it is urgent.
    pub async fn only(self) -> Result<Vec<u8>, Failure> {
        Ok(self.urgent().first().await?.unwrap_or_default())
    }

    /// Waits for the first byte of a value; `false` when the body ends before.
    async fn skip_blanks(&mut self) -> Result<bool, Failure> {
        loop {
            let blanks = self.unread.iter().take_while(|byte| is_blank(**byte)).count();
            self.unread.advance(blanks);
            if !self.unread.is_empty() {
                return Ok(true);
            }
            if !self.more().await? {
                return Ok(false);
            }
        }
    }

    /// Takes a whole value, or what there is of one at the end of the body.
    async fn value(&mut self) -> Result<BytesMut, Failure> {
        let json_bytes_max = json_bytes_max(self.message_bytes_max);
        self.scan = Scan::default();
        loop {
            if let Some(end) = self.scan.end(&self.unread) {
                return Ok(self.unread.split_to(end));
            }
            if self.unread.len() > json_bytes_max {
                self.unread.clear();
                self.drop_rest().await;
                let length = format!("more than {json_bytes_max} of JSON");
                return Err(too_long(&length, self.message_bytes_max));
            }
            if !self.more().await? {
                return Ok(self.unread.split());
            }
        }
    }

    async fn more(&mut self) -> Result<bool, Failure> {
        loop {
            let Some(data) = self.frame().await? else { return Ok(false) };
            if !data.is_empty() {
                self.unread.extend_from_slice(&data);
                return Ok(true);
            }
        }
    }

    /// The next bytes, none for what is not data.
    async fn frame(&mut self) -> Result<Option<Bytes>, Failure> {
        let body = &mut self.body;
        match std::future::poll_fn(|context| Pin::new(&mut *body).poll_frame(context)).await {
            None => Ok(None),
            Some(Ok(frame)) => Ok(Some(frame.into_data().unwrap_or_default())),
            Some(Err(_)) => Err(Failure::new(Code::Cancelled, "the client disconnected")),
        }
    }

    async fn drop_rest(&mut self) {
        let mut dropped = 0;
        while dropped < DROPPED_BYTES_MAX
            && let Ok(Some(data)) = self.frame().await
        {
            dropped += data.len();
        }
    }
}

fn late() -> Failure {
    Failure::new(Code::DeadlineExceeded, "timed out waiting for the request")
}

fn too_long(length: &str, bytes_max: usize) -> Failure {
    let text = format!("grpc: received message larger than max ({length} vs. {bytes_max})");
    Failure::new(Code::ResourceExhausted, text)
}

/// Finds where a value ends, without reading any byte twice. It only counts brackets: whether what
/// is between them is JSON, the decoder says.
#[derive(Default)]
struct Scan {
    at: usize,
    depth: usize,
    in_text: bool,
    escaped: bool,
}

impl Scan {
    /// The end of the value that starts with the first of the bytes seen so far.
    ///
    /// A value that is neither an object nor an array cannot be a message, so it ends at once instead of
    /// waiting for more input.
    fn end(&mut self, bytes: &[u8]) -> Option<usize> {
        while let Some(byte) = bytes.get(self.at) {
            self.at += 1;
            if self.in_text {
                self.in_text = self.escaped || *byte != b'"';
                self.escaped = !self.escaped && *byte == b'\\';
                continue;
            }
            match byte {
                b'"' => self.in_text = true,
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' => self.depth = self.depth.saturating_sub(1),
                _ => {}
            }
            if self.depth == 0 {
                return Some(if self.at == 1 { bytes.len() } else { self.at });
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use api::etcdserverpb::LeaseKeepAliveRequest;
    use api::schema::{ETCDSERVERPB_LEASEKEEPALIVEREQUEST, ETCDSERVERPB_PUTREQUEST};
    use futures::StreamExt;
    use http_body_util::{BodyExt, StreamBody};
    use proptest::prelude::*;
    use prost::Message as _;

    use super::*;

    fn body(parts: Vec<Bytes>) -> impl Body<Data = Bytes> + Unpin {
        let frames = parts.into_iter().map(|part| Ok::<_, io::Error>(http_body::Frame::data(part)));
        BodyExt::boxed(StreamBody::new(futures::stream::iter(frames.collect::<Vec<_>>())))
    }

    fn cut(text: &str, pieces: usize) -> Vec<Bytes> {
        text.as_bytes().chunks(pieces).map(Bytes::copy_from_slice).collect()
    }

    async fn ids(text: &str, pieces: usize) -> (Vec<i64>, Option<Code>) {
        let body = body(cut(text, pieces));
        let mut requests = Requests::new(body, &ETCDSERVERPB_LEASEKEEPALIVEREQUEST, 100);
        let mut ids = Vec::new();
        loop {
            match requests.next().await {
                Ok(None) => return (ids, None),
                Ok(Some(encoded)) => {
                    ids.push(LeaseKeepAliveRequest::decode(&*encoded).expect("protobuf").id);
                }
                Err(failure) => return (ids, Some(failure.code)),
            }
        }
    }

    #[tokio::test]
    async fn values_are_split_correctly_for_any_chunking() {
        let text = "{\"ID\":1}{\"ID\":\"2\"} \n {\"zz\":\"}\\\"{\\\\\",\"ID\":3}\r\n{}\n";
        for pieces in 1..text.len() {
            assert_eq!(ids(text, pieces).await, (vec![1, 2, 3, 0], None), "{pieces}");
        }
    }

    #[tokio::test]
    async fn invalid_message_ends_the_request_stream() {
        let invalid = Some(Code::InvalidArgument);
        for broken in
            ["{\"ID\":1}{\"ID\":\"x\"}{}", "{\"ID\":1}{\"ID", "{\"ID\":1} 5", "{\"ID\":1}]"]
        {
            for pieces in [1, 3, 100] {
                assert_eq!(ids(broken, pieces).await, (vec![1], invalid), "{broken}");
            }
        }
        assert_eq!(ids("", 1).await, (vec![], None));
        assert_eq!(ids("  \n", 1).await, (vec![], None));
    }

    #[tokio::test]
    async fn oversized_value_is_rejected_before_it_is_buffered() {
        let value = "A".repeat(400);
        let text = format!("{{\"key\":\"YQ==\",\"value\":\"{value}\"}}");
        let requests =
            |pieces| Requests::new(body(cut(&text, pieces)), &ETCDSERVERPB_PUTREQUEST, 100);
        let failure = requests(7).only().await.unwrap_err();
        assert_eq!(failure.code, Code::ResourceExhausted);
        let text = "grpc: received message larger than max (more than 200 of JSON vs. 100)";
        assert_eq!(failure.text, text);
        // A value that arrived complete is checked by its protobuf size, as in gRPC.
        let failure = requests(1000).only().await.unwrap_err();
        assert_eq!(failure.text, "grpc: received message larger than max (306 vs. 100)");
    }

    #[tokio::test(start_paused = true)]
    async fn client_that_stalls_mid_message_times_out() {
        let start = futures::stream::iter([Ok::<_, io::Error>(http_body::Frame::data("{".into()))]);
        let body = BodyExt::boxed(StreamBody::new(start.chain(futures::stream::pending())));
        let requests = Requests::new(body, &ETCDSERVERPB_PUTREQUEST, 100);
        assert_eq!(requests.only().await.unwrap_err().code, Code::DeadlineExceeded);
    }

    #[tokio::test(start_paused = true)]
    async fn silent_client_times_out_when_a_message_is_required() {
        let silent = futures::stream::pending::<Result<http_body::Frame<Bytes>, io::Error>>();
        let requests =
            Requests::new(BodyExt::boxed(StreamBody::new(silent)), &ETCDSERVERPB_PUTREQUEST, 100);
        assert_eq!(requests.only().await.unwrap_err().code, Code::DeadlineExceeded);
    }

    /// Regression: a WebSocket that never sent a request held its permit forever.
    #[tokio::test(start_paused = true)]
    async fn first_message_timeout_does_not_apply_to_later_messages() {
        const HOUR: Duration = Duration::from_secs(3600);
        let of = |said: &'static [&'static str]| {
            let said =
                said.iter().map(|json| Ok::<_, io::Error>(http_body::Frame::data((*json).into())));
            let stream = futures::stream::iter(said).chain(futures::stream::pending());
            let body = BodyExt::boxed(StreamBody::new(stream));
            Requests::new(body, &ETCDSERVERPB_PUTREQUEST, 100)
        };
        let mut patient = of(&[]);
        assert!(tokio::time::timeout(HOUR, patient.first()).await.is_err(), "as in etcd");
        let mut silent = of(&[]).urgent();
        let silent = tokio::time::timeout(HOUR, silent.first()).await;
        assert_eq!(silent.expect("timed out").unwrap_err().code, Code::DeadlineExceeded);
        let mut speaking = of(&[r#"{"key":"YQ=="}"#]).urgent();
        assert!(speaking.first().await.expect("readable").is_some());
        assert!(
            tokio::time::timeout(HOUR, speaking.next()).await.is_err(),
            "later messages have no timeout"
        );
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_are_read_to_their_end(
            bytes in proptest::collection::vec(any::<u8>(), 0..200),
            pieces in 1usize..20,
        ) {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
            let parts = bytes.chunks(pieces).map(Bytes::copy_from_slice).collect();
            let mut requests = Requests::new(body(parts), &ETCDSERVERPB_PUTREQUEST, 1000);
            runtime.expect("a runtime for the test").block_on(async {
                for _ in 0..=bytes.len() {
                    if !matches!(requests.next().await, Ok(Some(_))) {
                        return;
                    }
                }
                panic!("more values than bytes");
            });
        }
    }
}
