//! Clients that request large responses and read slowly.

use api::etcdserverpb::{RangeRequest, RangeResponse};
use bytes::{Buf, Bytes};
use http::Request;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use tokio::net::TcpStream;

use super::client::TestMember;
use transport::backlog;
use transport::rpc::frame::{Frame, PREFIX_BYTES};

const READERS: usize = 30;
const KEYS: usize = 40;
const VALUE_BYTES: usize = 200_000;

/// HTTP/2's default flow control window.
const WINDOW_BYTES: u32 = 65_535;

fn everything() -> RangeRequest {
    RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() }
}

/// Sends the request on a new connection and reads the first chunk of the response.
async fn ask(member: &TestMember) -> (http2::SendRequest<Full<Bytes>>, Bytes, Incoming) {
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let (mut sender, connection) = http2::Builder::new(TokioExecutor::new())
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .handshake(TokioIo::new(stream))
        .await
        .expect("HTTP/2");
    host::task::spawn(connection);
    let mut frame = Frame::encode(&everything());
    let request = Request::post("http://member/etcdserverpb.KV/Range")
        .header("content-type", "application/grpc")
        .body(Full::new(frame.copy_to_bytes(frame.remaining())))
        .expect("a request");
    let mut body = sender.send_request(request).await.expect("an answer").into_body();
    let first = body.frame().await.expect("more than headers").expect("readable");
    (sender, first.into_data().expect("data"), body)
}

/// Regression: each client's whole response was buffered, and a hundred clients made the member copy
/// gigabytes while writes waited.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_response_is_buffered_only_as_it_is_read_and_arrives_complete() {
    let member = TestMember::start(&[]).await;
    for number in 0..KEYS {
        let put = member.put(&format!("k{number:02}"), &vec![number as u8; VALUE_BYTES]).await;
        put.expect("accepted");
    }
    let mut readers = Vec::new();
    for _ in 0..READERS {
        readers.push(ask(&member).await);
    }
    let waiting = backlog::waiting_bytes();
    assert!(waiting < READERS * KEYS * VALUE_BYTES / 8, "{waiting} bytes are buffered");
    member.put("other", b"v").await.expect("writes still succeed");

    let (_sender, first, body) = readers.pop().expect("many");
    drop(readers);
    let rest = body.collect().await.expect("readable");
    assert_eq!(rest.trailers().map(|trailers| &trailers["grpc-status"] == "0"), Some(true));
    let whole = [first, rest.to_bytes()].concat();
    let length = u32::from_be_bytes(whole[1..PREFIX_BYTES].try_into().expect("four bytes"));
    assert_eq!(whole.len(), PREFIX_BYTES + length as usize);
    let answer = RangeResponse::decode(&whole[PREFIX_BYTES..]).expect("one message");
    assert_eq!((answer.kvs.len(), answer.count, answer.more), (KEYS, KEYS as i64, false));
    assert!(
        answer
            .kvs
            .iter()
            .enumerate()
            .all(|(number, kv)| kv.value == vec![number as u8; VALUE_BYTES])
    );
    member.running.stop().await;
}
