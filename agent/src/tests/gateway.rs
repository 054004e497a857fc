//! JSON gateway tests that need the member's internals or a protocol other than HTTP/1.

use bytes::Bytes;
use futures::{SinkExt, StreamExt};
use http::{HeaderMap, Method, Request};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::Role;

use super::client::{DEADLINE, TestMember, eventually};

/// A request over HTTP/2: status, headers and body.
async fn post_h2(member: &TestMember, path: &str, body: &str) -> (u16, HeaderMap, Value) {
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let io = TokioIo::new(stream);
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), io).await.expect("HTTP/2");
    host::task::spawn(connection);
    let request = Request::post(format!("http://{}/v3/{path}", member.address))
        .header("grpc-timeout", "10S")
        .body(Full::new(Bytes::copy_from_slice(body.as_bytes())))
        .expect("a request");
    let answer = tokio::time::timeout(DEADLINE, sender.send_request(request)).await;
    let (head, body) = answer.expect("in time").expect("an answer").into_parts();
    let body = body.collect().await.expect("a body").to_bytes();
    let json = serde_json::from_slice(&body).unwrap_or_else(|error| panic!("{error}: {body:?}"));
    (head.status.as_u16(), head.headers, json)
}

/// Opens a WebSocket on a gateway path.
async fn socket(
    member: &TestMember,
    path: &str,
    extra: &str,
) -> (String, WebSocketStream<TcpStream>) {
    let mut stream = TcpStream::connect(member.address).await.expect("connected");
    let handshake = format!(
        "GET /v3/{path} HTTP/1.1\r\nhost: member\r\nupgrade: websocket\r\n\
         connection: keep-alive, Upgrade\r\nsec-websocket-version: 13\r\n\
         sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n{extra}\r\n"
    );
    stream.write_all(handshake.as_bytes()).await.expect("sent");
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.expect("an answer"));
    }
    let head = String::from_utf8(head).expect("text");
    (head, WebSocketStream::from_raw_socket(stream, Role::Client, None).await)
}

async fn line(socket: &mut WebSocketStream<TcpStream>) -> Value {
    let message = tokio::time::timeout(DEADLINE, socket.next()).await.expect("in time");
    let message = message.expect("not closed").expect("a message");
    serde_json::from_slice(&message.into_data()).expect("JSON")
}

async fn says(socket: &mut WebSocketStream<TcpStream>, text: &str) {
    socket.send(Message::text(text.to_owned())).await.expect("sent");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_gateway_speaks_http2_too() {
    let member = TestMember::start(&[]).await;
    let (status, headers, answer) =
        post_h2(&member, "kv/put", r#"{"key":"a2V5","value":"MQ=="}"#).await;
    assert_eq!((status, answer["header"]["revision"].as_str()), (200, Some("2")));
    assert_eq!(headers["grpc-metadata-content-type"], "application/grpc");
    assert_eq!(headers["access-control-allow-origin"], "*");
    let (status, _, answer) = post_h2(&member, "lease/keepalive", r#"{"ID":5}"#).await;
    assert_eq!((status, answer["result"]["ID"].as_str()), (200, Some("5")));
    let (status, _, answer) = post_h2(&member, "kv/range", r#"{"key":"a2V5","revision":9}"#).await;
    assert_eq!((status, answer["code"].as_i64()), (400, Some(11)));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_requests_are_counted_in_grpc_metrics() {
    let member = TestMember::start(&[]).await;
    post_h2(&member, "kv/put", r#"{"key":"a2V5"}"#).await;
    post_h2(&member, "kv/put", r#"{"key":5}"#).await;
    post_h2(&member, "lease/keepalive", r#"{"ID":5}"#).await;
    let labels = |method, service, kind| {
        format!(
            r#"grpc_method="{method}",grpc_service="etcdserverpb.{service}",grpc_type="{kind}""#
        )
    };
    let put = labels("Put", "KV", "unary");
    let expected = [
        format!("grpc_server_started_total{{{put}}} 2"),
        format!("grpc_server_handled_total{{grpc_code=\"OK\",{put}}} 1"),
        format!("grpc_server_handled_total{{grpc_code=\"InvalidArgument\",{put}}} 1"),
        format!("grpc_server_msg_sent_total{{{put}}} 1"),
    ];
    eventually("the counts", async || {
        let (_, _, page) = member.http(Method::GET, "/metrics").await;
        let has = |line: &String| page.lines().any(|found| found == line);
        expected.iter().all(has).then_some(())
    })
    .await;
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_works_over_a_websocket() {
    let member = TestMember::start(&[]).await;
    let (head, mut socket) = socket(&member, "watch", "").await;
    assert!(head.starts_with("HTTP/1.1 101 "), "{head}");
    assert!(head.contains("sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "{head}");
    says(&mut socket, r#"{"create_request":{"key":"aw=="}}"#).await;
    assert_eq!(line(&mut socket).await["result"]["created"], true);
    member.put("k", b"1").await.expect("accepted");
    let event = &line(&mut socket).await["result"]["events"][0];
    assert_eq!(
        (event["kv"]["value"].as_str(), event["kv"]["key"].as_str()),
        (Some("MQ=="), Some("aw=="))
    );
    says(&mut socket, r#"{"cancel_request":{"watch_id":"0"}}"#).await;
    assert_eq!(line(&mut socket).await["result"]["canceled"], true);
    drop(socket);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn websocket_gets_the_error_and_is_closed() {
    let member = TestMember::start(&[]).await;
    let (_, mut broken) = socket(&member, "lease/keepalive", "").await;
    says(&mut broken, r#"{"ID":"x"}"#).await;
    assert_eq!(line(&mut broken).await["error"]["code"], 3);
    assert!(matches!(broken.next().await, Some(Ok(Message::Close(_))) | None));
    let (head, _) = socket(&member, "watch", "sec-websocket-protocol: Bearer, abc.1\r\n").await;
    assert!(head.contains("sec-websocket-protocol: Bearer\r\n"), "{head}");
    // Unary methods are not upgraded to a WebSocket.
    let (head, _) = socket(&member, "kv/range", "").await;
    assert!(head.starts_with("HTTP/1.1 501 "), "{head}");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_websocket_does_not_delay_shutdown() {
    let member = TestMember::start(&[]).await;
    let (_, mut socket) = socket(&member, "watch", "").await;
    says(&mut socket, r#"{"create_request":{"key":"aw=="}}"#).await;
    assert_eq!(line(&mut socket).await["result"]["created"], true);
    tokio::time::timeout(DEADLINE, member.running.stop()).await.expect("the member stops");
    let last = tokio::time::timeout(DEADLINE, async { while socket.next().await.is_some() {} });
    last.await.expect("the socket ends");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn require_leader_metadata_is_forwarded() {
    let member = TestMember::start(&[]).await;
    let (head, mut socket) = socket(&member, "watch", "grpc-metadata-hasleader: true\r\n").await;
    assert!(head.starts_with("HTTP/1.1 101 "), "{head}");
    says(&mut socket, r#"{"create_request":{"key":"aw=="}}"#).await;
    assert_eq!(line(&mut socket).await["result"]["created"], true);
    drop(socket);
    member.running.stop().await;
}
