//! Connection handling: invalid input, listen errors and shutdown.

use std::time::Instant;

use api::etcdserverpb::{MemberListRequest, MemberListResponse, StatusRequest, StatusResponse};
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::client::{DEADLINE, TestMember, config, refusal};
use crate::member::lifecycle::Lifecycle;
use crate::roles::member::start;
use transport::listener::DRAIN_MAX;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_methods_return_unimplemented_with_their_name() {
    let member = TestMember::start(&[]).await;
    for (path, text) in [
        ("a.B/C", "unknown service a.B"),
        ("etcdserverpb.KV/Nope", "unknown method Nope for service etcdserverpb.KV"),
    ] {
        let (head, _, trailers) = member.call(path, Bytes::new()).await;
        assert_eq!(refusal(&head, &trailers), Err((12, text.to_owned())));
    }
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn garbage_is_answered_and_the_connection_closed() {
    let member = TestMember::start(&[]).await;
    for garbage in [&b"\x16\x03\x01\x02\x00\x01\x00"[..], b"garbage\r\n\r\n", b"PRI garbage"] {
        let mut stream = TcpStream::connect(member.address).await.expect("connected");
        stream.write_all(garbage).await.expect("sent");
        stream.shutdown().await.expect("sent");
        let mut answer = Vec::new();
        let end = tokio::time::timeout(DEADLINE, stream.read_to_end(&mut answer)).await;
        // A connection reset also counts as closed.
        let _ = end.expect("the member closes the connection");
    }
    assert!(member.put("k", b"v").await.is_ok());
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn truncated_message_is_rejected() {
    let member = TestMember::start(&[]).await;
    let half = Bytes::from_static(&[0, 0, 0, 0, 9, 1]);
    let (head, _, trailers) = member.call("etcdserverpb.KV/Put", half).await;
    assert_eq!(refusal(&head, &trailers).unwrap_err().0, 13);
    let not_a_put = Bytes::from_static(&[0, 0, 0, 0, 2, 0xff, 0xff]);
    let (head, _, trailers) = member.call("etcdserverpb.KV/Put", not_a_put).await;
    assert_eq!(refusal(&head, &trailers).unwrap_err().0, 13);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn address_in_use_error_names_the_address() {
    let member = TestMember::start(&[]).await;
    let directory = tempfile::TempDir::new().expect("a directory for the test");
    let url = format!("--listen-client-urls=http://{}", member.address);
    let taken = config(&directory.path().join("data"), &[&url]);
    let (lifecycle, _leave_requests) = Lifecycle::new(&taken.name);
    let Err(error) = start(taken, super::client::threads(), lifecycle, None).await else {
        panic!("two members on one port")
    };
    let error = error.to_string();
    assert!(error.starts_with(&format!("cannot listen on {}", member.address)), "{error}");
    assert!(!directory.path().join("data").exists(), "nothing was touched");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_and_member_list_identify_the_member() {
    let member = TestMember::start(&["--name=one"]).await;
    let status: StatusResponse =
        member.unary("Maintenance/Status", &StatusRequest {}).await.expect("answered");
    assert_eq!(status.version, api::ETCD_VERSION);
    assert!(status.leader != 0 && status.errors.is_empty());
    let list = MemberListRequest { linearizable: true };
    let members: MemberListResponse =
        member.unary("Cluster/MemberList", &list).await.expect("answered");
    assert_eq!(members.header.expect("a header").revision, 0);
    assert_eq!(members.members[0].id, status.leader);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_keep_alive_stream_does_not_delay_shutdown() {
    let member = TestMember::start(&[]).await;
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let (mut sender, connection) = hyper::client::conn::http2::handshake(
        hyper_util::rt::TokioExecutor::new(),
        hyper_util::rt::TokioIo::new(stream),
    )
    .await
    .expect("HTTP/2");
    let connection = host::task::spawn(connection);
    let open = http_body_util::StreamBody::new(futures::stream::pending::<
        Result<http_body::Frame<Bytes>, std::convert::Infallible>,
    >());
    let request = http::Request::post("http://member/etcdserverpb.Lease/LeaseKeepAlive")
        .header("content-type", "application/grpc")
        .body(open)
        .expect("a request");
    let response = sender.send_request(request).await.expect("headers come at once");
    let started = Instant::now();
    let let_go = async {
        let body = http_body_util::BodyExt::collect(response.into_body()).await.expect("ended");
        // Any outcome is fine: the client keeps the connection open, so the member closed it.
        drop(connection.await);
        (body, started.elapsed())
    };
    // Measure the disconnect separately: the rest of the shutdown may wait for the disk.
    let ((body, took), ()) = tokio::join!(let_go, member.running.stop());
    assert!(took < DRAIN_MAX, "the stream was closed only after {took:?}");
    drop(sender);
    let trailers = body.trailers().cloned().unwrap_or_default();
    assert_eq!(trailers["grpc-status"], "14");
}
