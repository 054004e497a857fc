//! Sends malformed gRPC requests over real HTTP/2 connections. The member must respond or disconnect, and
//! then serve the next client.
//!
//! Seeded: a failure names its seed. `QUORATE_EXTENDED=1` plays many more.

use std::time::Duration;

use bytes::Bytes;
use http::Request;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use hyper::client::conn::http2::SendRequest;
use hyper_util::rt::{TokioExecutor, TokioIo};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::client::{DEADLINE, TestMember};
use transport::rpc::method::ALL;

type Body = StreamBody<futures::stream::Iter<std::vec::IntoIter<Piece>>>;
type Piece = Result<Frame<Bytes>, std::convert::Infallible>;

/// How long to wait for a response on an open stream before moving on.
const ANSWER_MAX: Duration = Duration::from_millis(200);

/// Requests on one connection.
const REQUESTS: usize = 30;

fn seeds() -> std::ops::Range<u64> {
    if std::env::var("QUORATE_EXTENDED").is_ok_and(|value| value == "1") { 0..500 } else { 0..6 }
}

async fn connect(member: &TestMember) -> SendRequest<Body> {
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let io = TokioIo::new(stream);
    let (sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), io).await.expect("HTTP/2");
    host::task::spawn(connection);
    sender
}

fn path(random: &mut StdRng) -> String {
    match random.random_range(0..6) {
        0..=3 => {
            let method = ALL.choose(random).expect("there are methods");
            format!("/{}/{}", method.service(), method.name())
        }
        4 => ["/", "/etcdserverpb.KV/", "/x", "/etcdserverpb.KV/Range/x", "/v3/kv/range", "//"]
            .choose(random)
            .map_or_else(String::new, |path| (*path).to_owned()),
        _ => {
            let letters = (0..random.random_range(1..300)).map(|_| random.random_range('!'..='~'));
            let safe = letters.map(|it| if "#?<>\"`{}\\^|[]%".contains(it) { 'x' } else { it });
            format!("/{}", safe.collect::<String>())
        }
    }
}

fn header(random: &mut StdRng) -> (&'static str, String) {
    let names = ["grpc-timeout", "token", "authorization", "hasleader", "grpc-encoding", "te"];
    let values = ["", "true", "1n", "99999999H", "-1S", "gzip", "trailers", "Bearer ", "a.1", "\t"];
    let name = names.choose(random).expect("some");
    let value = values.choose(random).expect("some");
    let long = random.random_bool(0.1).then(|| "x".repeat(random.random_range(1..20_000)));
    (name, long.unwrap_or_else(|| (*value).to_owned()))
}

/// Generates gRPC frames (complete, truncated, oversized, compressed, several or none) with random bytes or small valid
/// messages.
fn body(random: &mut StdRng) -> Body {
    let mut bytes = Vec::new();
    for _ in 0..random.random_range(0..4) {
        let mut message = vec![0; random.random_range(0..200)];
        random.fill(&mut message[..]);
        if random.random_bool(0.3) {
            message = vec![0x0a, 1, b'k', 0x12, 1, b'v'];
        }
        let length = match random.random_range(0..8) {
            0 => random.random::<u32>(),
            1 => message.len() as u32 + 1,
            _ => message.len() as u32,
        };
        bytes.push(u8::from(random.random_bool(0.05)));
        bytes.extend(length.to_be_bytes());
        bytes.extend(message);
    }
    let cut = random.random_range(1..64);
    let pieces = bytes.chunks(cut).map(|it| Ok(Frame::data(Bytes::copy_from_slice(it))));
    StreamBody::new(futures::stream::iter(pieces.collect::<Vec<Piece>>()))
}

fn request(member: &TestMember, random: &mut StdRng) -> Request<Body> {
    loop {
        let mut builder = Request::post(format!("http://{}{}", member.address, path(random)))
            .header("content-type", "application/grpc");
        for _ in 0..random.random_range(0..4) {
            let (name, value) = header(random);
            builder = builder.header(name, value);
        }
        if let Ok(request) = builder.body(body(random)) {
            return request;
        }
    }
}

async fn play(member: &TestMember, seed: u64) {
    let mut random = StdRng::seed_from_u64(seed);
    let mut sender = connect(member).await;
    for _ in 0..REQUESTS {
        if sender.ready().await.is_err() {
            // The member is allowed to close the connection; reconnect.
            sender = connect(member).await;
        }
        let answer = sender.send_request(request(member, &mut random));
        if let Ok(Ok(answer)) = tokio::time::timeout(ANSWER_MAX, answer).await {
            let is_in_form = answer.headers().contains_key("content-type");
            assert!(is_in_form, "seed {seed}: {answer:?}");
            let _ = tokio::time::timeout(ANSWER_MAX, answer.into_body().collect()).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn noise_on_http2_stops_nobody() {
    let member = TestMember::start(&["--max-request-bytes=4096"]).await;
    for seed in seeds() {
        play(&member, seed).await;
        tokio::time::timeout(DEADLINE, member.put("after", b"noise"))
            .await
            .unwrap_or_else(|_| panic!("seed {seed}: no answer"))
            .unwrap_or_else(|refusal| panic!("seed {seed}: {refusal:?}"));
    }
    member.running.stop().await;
}

/// Sends raw HTTP/2 frames with random type, flags, stream ID and length.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn malformed_http2_frames_do_not_stop_the_member() {
    let member = TestMember::start(&[]).await;
    for seed in seeds() {
        let mut random = StdRng::seed_from_u64(seed);
        for _ in 0..REQUESTS {
            let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
            for _ in 0..random.random_range(1..6) {
                let mut payload = vec![0; random.random_range(0..300)];
                random.fill(&mut payload[..]);
                bytes.extend(&(payload.len() as u32).to_be_bytes()[1..]);
                bytes.extend([random.random_range(0..12), random.random()]);
                bytes.extend(u32::to_be_bytes(random.random_range(0..6)));
                bytes.extend(payload);
            }
            let mut stream = TcpStream::connect(member.address).await.expect("connected");
            // The member may close the connection during the write.
            let _ = stream.write_all(&bytes).await;
        }
        member.put("after", b"noise").await.unwrap_or_else(|it| panic!("seed {seed}: {it:?}"));
    }
    member.running.stop().await;
}
