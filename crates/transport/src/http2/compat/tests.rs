//! Sends hand-made requests to the HTTP/2 library behind the repair, and checks what it makes of them.

use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use bytes::Bytes;
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::field::Field;
use super::*;
use crate::activity::{Activity, Call};
use crate::http2::{FRAME_BYTES_MAX, HEADER_LIST_BYTES_MAX};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const RANGE: &str = "/etcdserverpb.KV/Range";

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const SETTINGS: u8 = 4;
const CONTINUATION: u8 = 9;

/// The header block of `etcdctl --endpoints=http://127.0.0.1:23800/ endpoint status` (3.4.23), as
/// it was on the wire.
const STATUS_BLOCK: [&str; 5] = [
    // :method, :scheme, :path
    "8386459760a924882d9dcb6571afa066a925a87510ac6e48d36a3f",
    // :authority
    "41919d29aee30c044eae05c0b86e099780063f",
    "5f8b1d75d0620d263d4c4d65647a8b9acac8b4c7602bb2caecff",
    "40027465864d833505b11f40899acac8b24d494f6a7f8669f7c2db40b7",
    "408d25062d495875996ee5b1063d5f03332e34",
];

fn hex(text: &str) -> Vec<u8> {
    base16ct::mixed::decode_vec(text).expect("hexadecimal")
}

fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    put_frame(&mut frame, kind, flags, 1, payload);
    frame
}

fn literals(fields: &[(&str, &str)]) -> Vec<u8> {
    let field = |(name, value): &(&str, &str)| {
        Field::new(name.to_string().into(), value.to_string().into())
    };
    hpack::encode(&fields.iter().map(field).collect::<Vec<_>>())
}

/// The header block of a gRPC call in which `name` has this value, or is missing.
fn call_with(name: &str, value: Option<&str>) -> Vec<u8> {
    let mut fields = vec![
        (":method", "POST"),
        (":scheme", "http"),
        (":path", RANGE),
        (":authority", "a:1"),
        ("content-type", "application/grpc"),
    ];
    fields.retain(|(other, _)| *other != name);
    let position = if name.starts_with(':') { 0 } else { fields.len() };
    if let Some(value) = value {
        fields.insert(position, (name, value));
    }
    literals(&fields)
}

fn call() -> Vec<u8> {
    call_with("te", Some("trailers"))
}

/// A connection with one request for each block, in frames of 16 KiB as Go's clients send them.
fn connection(blocks: &[Vec<u8>]) -> Vec<u8> {
    let mut sent = PREFACE.to_vec();
    put_frame(&mut sent, SETTINGS, 0, 0, &[]);
    for (stream, block) in (1..).step_by(2).zip(blocks) {
        let parts: Vec<&[u8]> = block.chunks(16 << 10).collect();
        for (position, part) in parts.iter().enumerate() {
            let (kind, flags) = if position == 0 { (HEADERS, 1) } else { (CONTINUATION, 0) };
            let end = if position + 1 == parts.len() { 4 } else { 0 };
            put_frame(&mut sent, kind, flags | end, stream, part);
        }
    }
    sent
}

/// The first `count` requests that the library accepts, and the reasons that were logged.
async fn accepted(sent: &[u8], count: usize) -> (Vec<http::Request<()>>, Vec<String>) {
    let (mut client, server) = tokio::io::duplex(4 << 20);
    client.write_all(sent).await.expect("the pipe is large enough");
    let rejections = Rejections::default();
    let stream = CompatStream::new(server, Pings::lenient(Arc::default()), rejections.clone());
    let mut builder = h2::server::Builder::new();
    builder.max_frame_size(FRAME_BYTES_MAX).max_header_list_size(HEADER_LIST_BYTES_MAX);
    let mut server = builder.handshake::<_, Bytes>(stream).await.expect("a preface");
    let mut requests = Vec::new();
    while requests.len() < count {
        let next = tokio::time::timeout(Duration::from_secs(1), server.accept()).await;
        let (request, _) = next.expect("a request").expect("an open connection").expect("no error");
        requests.push(request.map(drop));
    }
    (requests, rejections.logged())
}

/// A connection that hands out these pieces, one per read, and is not ready before each.
struct Pieces {
    pieces: VecDeque<Vec<u8>>,
    is_ready: bool,
}

impl AsyncRead for Pieces {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.is_ready = !self.is_ready;
        if self.is_ready {
            return Poll::Pending;
        }
        let Some(mut piece) = self.pieces.pop_front() else { return Poll::Ready(Ok(())) };
        let count = piece.len().min(buffer.remaining());
        buffer.put_slice(&piece[..count]);
        if count < piece.len() {
            self.pieces.push_front(piece.split_off(count));
        }
        Poll::Ready(Ok(()))
    }
}

/// Reads a connection that comes in these pieces into buffers of a size.
fn read(pieces: &[&[u8]], buffer_bytes: usize) -> Vec<u8> {
    let pieces = pieces.iter().filter(|piece| !piece.is_empty()).map(|piece| piece.to_vec());
    let pieces = Pieces { pieces: pieces.collect(), is_ready: false };
    let activity = Arc::<Activity>::default();
    let _open = Call::open(activity.clone());
    let pings = Pings::new(Duration::ZERO, activity);
    let mut stream = CompatStream::new(pieces, pings, Rejections::default());
    let mut context = Context::from_waker(Waker::noop());
    let mut all = Vec::new();
    loop {
        let mut buffer = vec![0; buffer_bytes];
        let mut buffer = ReadBuf::new(&mut buffer);
        match Pin::new(&mut stream).poll_read(&mut context, &mut buffer) {
            Poll::Pending => assert!(buffer.filled().is_empty()),
            Poll::Ready(end) if buffer.filled().is_empty() => break end.expect("readable"),
            Poll::Ready(_) => all.extend_from_slice(buffer.filled()),
        }
    }
    all
}

#[tokio::test(start_paused = true)]
async fn call_of_etcdctl_with_a_url_as_authority_is_accepted() {
    // The second request repeats the seven fields that the first has added to the dynamic table.
    let again = b"\x83\x86\xc4\xc3\xc2\xc1\xc0\xbf\xbe".to_vec();
    let (requests, logged) = accepted(&connection(&[hex(&STATUS_BLOCK.concat()), again]), 2).await;
    assert_eq!(requests[0].uri(), "http://invalid/etcdserverpb.Maintenance/Status");
    assert_eq!(requests[0].headers()["content-type"], "application/grpc");
    assert_eq!(requests[0].uri(), requests[1].uri());
    assert_eq!(requests[0].headers(), requests[1].headers());
    assert_eq!(logged, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn calls_that_grpc_go_accepts_are_accepted() {
    let authorities = [
        "",
        "#initially=[127.0.0.1:2379]",
        "#initially=[https://[::1]:2379;https://[::2]:2379]",
        "a:2379,b:2379",
        "/run/my etcd.sock",
        "unix:///run/etcd.sock",
        "%2Frun%2Fetcd.sock",
        "@abstract",
        "user@",
        "::1:2379",
        "[fe80::1%eth0]:2379",
        "fe80::1%eth0",
        "a:port",
        "b\u{fc}cher.example:2379",
    ];
    let large = "x".repeat(60_000);
    let others = [
        (":authority", None),
        (":scheme", None),
        (":scheme", Some("")),
        (":scheme", Some("unix://")),
        (":path", Some(&RANGE[1..])),
        ("content-type", Some("application/grpc+proto")),
        ("te", None),
        ("te", Some("trailers, deflate")),
        ("connection", Some("keep-alive")),
        ("transfer-encoding", Some("chunked")),
        ("baggage", Some(large.as_str())),
    ];
    for (name, value) in
        authorities.map(|value| (":authority", Some(value))).into_iter().chain(others)
    {
        let (requests, logged) =
            accepted(&connection(&[call(), call_with(name, value), call()]), 3).await;
        assert!(requests.iter().all(|request| request.uri().path() == RANGE), "{name} {value:?}");
        assert_eq!(logged, [""; 0], "{name} {value:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_request_is_logged_and_the_next_one_is_accepted() {
    let repeats_a_large_entry =
        [&call()[..], b"\x40\x01a\x7e", &[b'x'; 126], &[0xbe; 200]].concat();
    let page = |name, value| {
        literals(&[(":method", "GET"), (":path", "/health"), (":scheme", "http"), (name, value)])
    };
    for (block, why) in [
        (call_with(":method", None), "the request has no :method"),
        (call_with(":path", None), "the request has no :path"),
        (call_with(":path", Some("")), "the header :path has an invalid name or value"),
        (call_with(":status", Some("200")), "the header :status has an invalid name or value"),
        (call_with("token", Some("secret\n")), "the header token has an invalid name or value"),
        (call_with("A\n", Some("")), r"the header A\n has an invalid name or value"),
        ([b"\x83", &call()[..]].concat(), "the pseudo-header :method is repeated"),
        ([&call()[..], b"\x83"].concat(), "the pseudo-header :method follows a regular header"),
        (page("upgrade", "h2c"), "HTTP/2 forbids the header upgrade"),
        (repeats_a_large_entry, "the headers exceed "),
    ] {
        let (requests, logged) =
            accepted(&connection(&[block, call_with("next", Some("1"))]), 1).await;
        assert_eq!(requests[0].headers()["next"], "1", "{why}");
        assert!(logged.len() == 1 && logged[0].starts_with(why), "{why}: {logged:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn call_with_another_content_type_is_logged() {
    let (_, logged) =
        accepted(&connection(&[call_with("content-type", Some("text/plain"))]), 1).await;
    assert!(logged[0].ends_with("not a POST with text/plain"), "{logged:?}");
}

#[tokio::test(start_paused = true)]
async fn entries_from_before_and_from_a_rejected_request_stay_usable() {
    let first = [&call()[..], b"\x40\x05token\x03one"].concat();
    let rejected = b"\x7e\x03two".to_vec();
    let (older, newer) = ([&call()[..], b"\xbf"].concat(), [&call()[..], b"\xbe"].concat());
    let (requests, _) = accepted(&connection(&[first, rejected, older, newer]), 3).await;
    let tokens: Vec<_> = requests.iter().map(|request| &request.headers()["token"]).collect();
    assert_eq!(tokens, ["one", "one", "two"]);
}

/// The library's encoder uses Huffman code and the whole static table, and evicts from the dynamic table.
#[tokio::test(start_paused = true)]
async fn headers_from_the_encoder_of_the_library_survive_the_repair() {
    let (client, server) = tokio::io::duplex(1 << 20);
    let stream = CompatStream::new(server, Pings::lenient(Arc::default()), Rejections::default());
    let (mut sender, client) = h2::client::handshake(client).await.expect("HTTP/2");
    tokio::spawn(client);
    let mut server = h2::server::handshake(stream).await.expect("a preface");
    let every_byte: Vec<u8> = (b'!'..=u8::MAX).filter(|byte| *byte != 0x7f).collect();
    let names = "accept-charset accept age authorization content-range cookie from if-range link range \
        server user-agent via www-authenticate token";
    for round in 0..100 {
        let mut request =
            http::Request::post("http://a/b").header("content-type", "application/grpc");
        for name in names.split(' ') {
            request = request.header(name, &every_byte[round % 7..round * 2 + 20]);
        }
        let mut request = request.body(()).expect("valid");
        let headers = request.headers().clone();
        if round == 0 {
            *request.uri_mut() = "http://a/rejected".parse().expect("valid");
            *request.method_mut() = http::Method::CONNECT;
            let _rejected = sender.send_request(request, true).expect("sent");
            continue;
        }
        sender = sender.ready().await.expect("open");
        let _response = sender.send_request(request, true).expect("sent");
        let (received, mut respond) = server.accept().await.expect("open").expect("no error");
        assert_eq!(*received.headers(), headers, "round {round}");
        respond.send_response(http::Response::new(()), true).expect("sent");
    }
}

#[tokio::test(start_paused = true)]
async fn padding_priority_and_a_field_split_between_frames_are_understood() {
    let block = call_with(":authority", Some("#a"));
    let padded = [&[2, 0, 0, 0, 0, 16][..], &block[..5], &[0, 0]].concat();
    let frames = [
        frame(HEADERS, 0x28, &padded),
        frame(CONTINUATION, 0, &[]),
        frame(CONTINUATION, 4, &block[5..]),
    ];
    let (requests, _) = accepted(&[connection(&[]), frames.concat()].concat(), 1).await;
    assert_eq!(requests[0].uri().path(), RANGE);
}

#[test]
fn ordinary_connection_passes_unchanged() {
    let sent = [connection(&[call(), call()]), frame(DATA, 1, &[7; 100])].concat();
    for at in 0..sent.len() {
        let (head, tail) = sent.split_at(at);
        assert_eq!(read(&[head, tail], 1 << 20), sent, "cut at {at}");
    }
}

#[test]
fn nothing_passes_after_a_block_that_cannot_be_decoded() {
    let endless = [frame(HEADERS, 0, &[]), frame(CONTINUATION, 0, &[]).repeat(1000)].concat();
    for frames in [
        frame(HEADERS, 4, b"\xbe"),
        frame(HEADERS, 4, b"\x3f\xe2\x1f"),
        frame(HEADERS, 0xc, &[9]),
        frame(HEADERS, 4, &vec![0x82; FRAME_BYTES_MAX as usize + 1]),
        [frame(HEADERS, 0, b"\x83"), frame(DATA, 0, &[])].concat(),
        endless,
    ] {
        assert_eq!(read(&[PREFACE, &frames, &frame(HEADERS, 4, &call())], 1 << 20), PREFACE);
    }
}

fn pieces_of(bytes: &[u8], cuts: &[prop::sample::Index]) -> Vec<Vec<u8>> {
    let mut ends: Vec<usize> = cuts.iter().map(|cut| cut.index(bytes.len() + 1)).collect();
    ends.push(bytes.len());
    ends.sort_unstable();
    let mut start = 0;
    let piece = |end| bytes[std::mem::replace(&mut start, end)..end].to_vec();
    ends.into_iter().map(piece).collect()
}

fn any_frame() -> impl Strategy<Value = Vec<u8>> {
    let kind = prop_oneof![Just(HEADERS), Just(CONTINUATION), Just(DATA), any::<u8>()];
    let garbage = prop::collection::vec(any::<u8>(), 0..40);
    let payload = prop_oneof![
        garbage.clone(),
        garbage.prop_map(|tail| [&b"\x41\x86\x9d\x29\xae\xe3\x0c"[..], &tail].concat()),
        Just(hex(&STATUS_BLOCK.concat())),
        Just(call()),
    ];
    (kind, any::<u8>(), payload).prop_map(|(kind, flags, payload)| frame(kind, flags, &payload))
}

proptest! {
    #[test]
    fn output_does_not_depend_on_how_the_input_is_split(
        start in prop_oneof![Just(PREFACE.to_vec()), prop::collection::vec(any::<u8>(), 0..40)],
        frames in prop::collection::vec(any_frame(), 0..8),
        tail in prop::collection::vec(any::<u8>(), 0..60),
        cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..6),
        buffer_bytes in 1_usize..200,
    ) {
        let bytes = [start, frames.concat(), tail].concat();
        let whole = read(&[&bytes], 1 << 20);
        let pieces = pieces_of(&bytes, &cuts);
        let pieces: Vec<&[u8]> = pieces.iter().map(Vec::as_slice).collect();
        prop_assert_eq!(read(&pieces, buffer_bytes), whole);
    }
}

/// A client that pings every second is disconnected with a GOAWAY that gives the reason.
#[tokio::test(start_paused = true)]
async fn client_that_pings_too_often_gets_goaway_and_is_disconnected() {
    let (mut client, server) = tokio::io::duplex(1024);
    let pings = Pings::new(Duration::from_secs(5), Arc::default());
    let mut stream = CompatStream::new(server, pings, Rejections::default());
    let opening = [PREFACE, &frame(HEADERS, 4, &call())].concat();
    client.write_all(&opening).await.expect("room");
    let ping = frame(6, 0, &[0; 8]);
    let pinging = async {
        for _ in 0..4 {
            client.write_all(&frame(6, 1, &[0; 8])).await.expect("an answer is no ping");
            client.write_all(&ping).await.expect("room");
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        let mut told = Vec::new();
        client.read_to_end(&mut told).await.expect("an end in order");
        told
    };
    let serving = async {
        let mut passed = Vec::new();
        stream.read_to_end(&mut passed).await.expect("an end");
        stream.write_all(&frame(4, 1, &[])).await.expect("room");
        stream.shutdown().await.expect("room");
        passed
    };
    let (told, passed) = tokio::join!(pinging, serving);
    assert_eq!(passed.len(), opening.len() + 8 * ping.len());
    let head = [0, 0, 22, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 11];
    assert_eq!(told, [&frame(4, 1, &[])[..], &head, b"too_many_pings"].concat());
}
