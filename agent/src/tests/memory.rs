//! A member under a small memory limit. The limit is the process's, so each test needs a process of its own.

use api::etcdserverpb::range_request::SortOrder;
use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use http::{Method, Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;
use transport::backlog;
use transport::rpc::frame::Frame;

use super::client::{DEADLINE, TestMember, eventually};

/// The chart's smallest preset.
const LIMIT_BYTES: u64 = 192 << 20;

/// HTTP/2's default flow control window.
const WINDOW_BYTES: u32 = 65_535;

async fn start() -> TestMember {
    host::memory::set_limit(LIMIT_BYTES);
    TestMember::start(&[]).await
}

async fn connect(member: &TestMember) -> SendRequest<Full<Bytes>> {
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let (sender, connection) = http2::Builder::new(TokioExecutor::new())
        .initial_stream_window_size(WINDOW_BYTES)
        .handshake(TokioIo::new(stream))
        .await
        .expect("HTTP/2");
    host::task::spawn(connection);
    sender
}

async fn send(
    sender: &SendRequest<Full<Bytes>>,
    method: &str,
    message: impl Message,
) -> Response<Incoming> {
    let request = Request::post(format!("http://member/etcdserverpb.KV/{method}"))
        .header("content-type", "application/grpc")
        .body(Full::new(Frame::encode(&message).into_bytes()))
        .expect("a request");
    sender.clone().send_request(request).await.expect("a response")
}

/// The waiting requests hold more than an ordinary connection window, and the admitted ones must still arrive.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_writes_on_one_connection_wait_for_memory_and_all_succeed() {
    let member = start().await;
    let sender = connect(&member).await;
    let value = Bytes::from(vec![7; 200_000]);
    let put = async |number: usize| {
        let key = format!("k{number}").into();
        let request = PutRequest { key, value: value.clone(), ..Default::default() };
        let body = send(&sender, "Put", request).await.into_body().collect().await;
        body.expect("readable").trailers().is_some_and(|trailers| trailers["grpc-status"] == "0")
    };
    // On a busy machine, all of them together take longer than the deadline.
    let mut puts: FuturesUnordered<_> = (0..300).map(put).collect();
    while let Some(is_ok) = timeout(DEADLINE, puts.next()).await.expect("no deadlock") {
        assert!(is_ok);
    }
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_that_never_reads_loses_the_row_lists_that_others_need() {
    // The smallest share for row lists, which about 20 of these responses fill.
    host::memory::set_limit(48 << 20);
    let member = TestMember::start(&[]).await;
    let sender = connect(&member).await;
    let put = |number: usize| {
        let (key, value) = (format!("k{number}").into(), vec![7; 200].into());
        send(&sender, "Put", PutRequest { key, value, ..Default::default() })
    };
    for batch in 0..8 {
        join_all((batch * 500..(batch + 1) * 500).map(put)).await;
    }
    let sort_order = SortOrder::Descend.into();
    let sorted =
        RangeRequest { key: "k".into(), range_end: "l".into(), sort_order, ..Default::default() };
    let mut unread = Vec::new();
    while unread.last().is_none_or(|it: &Response<_>| !it.headers().contains_key("grpc-status")) {
        unread.push(send(&sender, "Range", sorted.clone()).await);
    }
    let read = async || member.unary::<_, RangeResponse>("KV/Range", &sorted).await.ok();
    assert_eq!(eventually("another client is served", read).await.kvs.len(), 4000);
    eventually("the connection is closed", async || sender.is_closed().then_some(())).await;
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn key_index_above_its_share_of_memory_is_a_finding() {
    host::memory::set_limit(3 << 20);
    let member = TestMember::start(&[]).await;
    let is_reported = async || {
        let (_, _, page) = member.http(Method::GET, "/metrics").await;
        page.contains("quorate_findings{kind=\"memory_low\"} 1")
    };
    for name in ["a", "b"] {
        assert!(!is_reported().await);
        member.put(&name.repeat(600_000), b"").await.expect("accepted");
    }
    assert!(is_reported().await);
    member.running.stop().await;
}

/// Regression: unread responses kept their memory for ever, and all other large reads were refused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_that_never_reads_does_not_starve_the_others() {
    let member = start().await;
    let value = vec![7; 1_000_000];
    member.put("k", &value).await.expect("accepted");
    let sender = connect(&member).await;
    let get = |_| send(&sender, "Range", RangeRequest { key: "k".into(), ..Default::default() });
    let _unread = join_all((0..100).map(get)).await;
    let limit = host::memory::Buffer::Responses.bytes();
    let is_full = async || (backlog::waiting_bytes() + value.len() > limit).then_some(());
    eventually("the memory for responses is used up", is_full).await;
    assert!(backlog::waiting_bytes() < 2 * limit);

    let read = timeout(DEADLINE, member.get("k")).await.expect("served");
    assert_eq!(read.kvs[0].value, value);
    eventually("the connection is closed", async || sender.is_closed().then_some(())).await;
    member.running.stop().await;
}

/// Announces a body of 1.5 MB and sends none of it. Returns once the member waits for that body.
async fn stall_upload(member: &TestMember, request_line: &str) -> BufReader<TcpStream> {
    let mut stream = BufReader::new(TcpStream::connect(member.address).await.expect("connected"));
    let head = format!(
        "{request_line} HTTP/1.1\r\nhost: member\r\ncontent-type: application/x-www-form-urlencoded\r\n\
        content-length: 1500000\r\nexpect: 100-continue\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).await.expect("sent");
    let mut line = String::new();
    timeout(DEADLINE, stream.read_line(&mut line)).await.expect("memory is free").expect("read");
    assert_eq!(line, "HTTP/1.1 100 Continue\r\n");
    stream
}

/// Four such uploads take the memory for requests, so each further one needs an earlier one to end.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_http_uploads_give_their_memory_to_waiting_requests() {
    let member = start().await;
    let mut stalled = Vec::new();
    for request_line in ["PUT /v2/keys/k", "POST /v3/kv/put"] {
        for _ in 0..6 {
            stalled.push(stall_upload(&member, request_line).await);
        }
    }
    member.put("large", &vec![7; 1_000_000]).await.expect("a large write");
    drop(stalled);
    member.running.stop().await;
}
