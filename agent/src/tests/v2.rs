//! The v2 API on the client port: limits, alarms, users and watch termination.

use api::etcdserverpb::{AlarmRequest, AlarmResponse};
use bytes::Bytes;
use http::{HeaderMap, Method, Request};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use store::v2::Index;
use tokio::net::TcpStream;

use super::client::{DEADLINE, TestMember, eventually};

const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

async fn put(member: &TestMember, path: &str, form: &str) -> (u16, HeaderMap, String) {
    member.http_with(Method::PUT, &format!("/v2/keys{path}"), &[FORM], form).await
}

async fn get(member: &TestMember, path: &str) -> (u16, String) {
    let (status, _, body) = member.http(Method::GET, &format!("/v2/keys{path}")).await;
    (status, body)
}

/// Opens a watch; events arrive in the response body.
pub(super) async fn watch(member: &TestMember, path: &str) -> (HeaderMap, Incoming) {
    let stream = TcpStream::connect(member.address).await.expect("connected");
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.expect("HTTP/1");
    host::task::spawn(connection);
    let request = Request::get(format!("/v2/keys{path}")).header("host", "member");
    let request = request.body(Empty::<Bytes>::new()).expect("a request");
    let answer = tokio::time::timeout(DEADLINE, sender.send_request(request)).await;
    let (head, body) = answer.expect("in time").expect("an answer").into_parts();
    assert_eq!(head.status, 200);
    (head.headers, body)
}

pub(super) async fn line(body: &mut Incoming) -> Option<String> {
    let frame = tokio::time::timeout(DEADLINE, body.frame()).await.expect("in time")?;
    let data = frame.expect("the stream stays open").into_data().expect("data");
    Some(String::from_utf8(data.to_vec()).expect("text"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn response_headers_carry_etcd_index_and_raft_position() {
    let member = TestMember::start(&[]).await;
    let (status, headers, body) = put(&member, "/a", "value=1").await;
    assert_eq!((status, &headers["x-etcd-index"]), (201, &"2".parse().expect("a value")));
    assert_eq!(headers["content-type"], "application/json");
    assert_eq!(headers["access-control-allow-origin"], "*");
    let node = r#"{"key":"/a","value":"1","modifiedIndex":2,"createdIndex":2}"#;
    assert_eq!(body, format!("{{\"action\":\"set\",\"node\":{node}}}\n"));
    for name in ["x-raft-index", "x-raft-term", "x-etcd-cluster-id"] {
        assert!(headers.contains_key(name), "{name}");
    }
    let (_, headers, _) = member.http(Method::GET, "/v2/keys/none").await;
    assert!(headers.contains_key("x-etcd-cluster-id") && !headers.contains_key("x-raft-index"));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_paths_return_404_without_the_flag() {
    let member = TestMember::start(&["--enable-v2=false"]).await;
    for path in ["", "/a"] {
        assert_eq!(get(&member, path).await, (404, "404 page not found\n".to_owned()));
    }
    assert_eq!(member.http(Method::OPTIONS, "/v2/keys").await.0, 200);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_expire_after_their_ttl_and_not_before() {
    let member = TestMember::start(&[]).await;
    let (_, _, body) = put(&member, "/short", "value=1&ttl=1").await;
    assert!(body.contains(r#""ttl":1,"#), "{body}");
    put(&member, "/long", "value=1&ttl=100").await;
    let (_, mut events) = watch(&member, "/short?wait=true&waitIndex=3").await;
    let event = line(&mut events).await.expect("an event");
    assert!(event.starts_with(r#"{"action":"expire","node":{"key":"/short","#), "{event}");
    assert_eq!(line(&mut events).await, None);
    assert_eq!(get(&member, "/short").await.0, 404);
    assert_eq!(get(&member, "/long").await.0, 200);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_request_is_rejected_with_etcds_error() {
    let member = TestMember::start(&["--max-request-bytes=1000"]).await;
    let (status, _, body) = put(&member, "/a", &format!("value={}", "x".repeat(1000))).await;
    let cause = r#""cause":"etcdserver: request is too large""#;
    assert!(status == 500 && body.contains(cause), "{status} {body}");
    let (status, _, body) = put(&member, "/a", &format!("value={}", "x".repeat(100_000))).await;
    let cause = r#"{"errorCode":210,"message":"Invalid POST form","cause":"http: POST too large""#;
    assert!(status == 400 && body.starts_with(cause), "{status} {body}");
    assert_eq!(put(&member, "/a", &format!("value={}", "%20".repeat(800))).await.0, 201);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_can_be_deleted_during_a_nospace_alarm() {
    let member = TestMember::start(&[]).await;
    put(&member, "/a", "value=1").await;
    let raise = AlarmRequest { action: 1, member_id: 1, alarm: 1 };
    let _: AlarmResponse = member.unary("Maintenance/Alarm", &raise).await.expect("raised");
    let (status, _, body) = put(&member, "/b", "value=1").await;
    let cause = r#""errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: mvcc: "#;
    assert!(status == 500 && body.contains(cause), "{status} {body}");
    assert_eq!(get(&member, "/a").await.0, 200);
    assert_eq!(member.http(Method::DELETE, "/v2/keys/a").await.0, 200);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn streaming_watch_delivers_all_events_until_shutdown() {
    let member = TestMember::start(&[]).await;
    let (headers, mut events) = watch(&member, "/d?wait=true&recursive=true&stream=true").await;
    assert_eq!(headers["x-etcd-index"], "1");
    for number in 2..=4 {
        put(&member, "/d/a", &format!("value={number}")).await;
        let event = line(&mut events).await.expect("an event");
        assert!(
            event.contains(&format!(r#""value":"{number}","modifiedIndex":{number}"#)),
            "{event}"
        );
    }
    let ended = host::task::spawn(async move { line(&mut events).await });
    member.running.stop().await;
    assert_eq!(ended.await.expect("no panic"), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disconnecting_removes_the_watcher() {
    let test = TestMember::start(&[]).await;
    let member = test.lifecycle.member().expect("the member is serving");
    let (_, events) = watch(&test, "/a?wait=true").await;
    assert_eq!(member.v2.waiters.waiting(), 1);
    drop(events);
    eventually("the watcher to be removed", async || {
        (member.v2.waiters.waiting() == 0).then_some(())
    })
    .await;
    drop(member);
    test.running.stop().await;
}

/// Regression test: with an encoded `..`, the holder of one token could list all others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn discovery_token_gives_access_only_to_its_own_directory() {
    let member =
        TestMember::start_with(&["--enable-v2=false"], |config| config.web.discovery = true).await;
    let url = member.http(Method::GET, "/new").await.2;
    let token = url.rsplit('/').next().expect("a token");
    for (method, below, status) in [
        (Method::GET, "", 200),
        (Method::GET, "/_config/%73ize", 200),
        (Method::GET, "/%2e%2e", 404),
        (Method::GET, "/..%2f..%2f..", 404),
        (Method::PUT, "/%2e%2e/other?value=1", 404),
    ] {
        assert_eq!(member.http(method, &format!("/{token}{below}")).await.0, status, "{below}");
    }
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_after_the_index_of_a_new_cluster_reports_the_first_write() {
    let test = TestMember::start(&[]).await;
    for (method, path) in [(Method::GET, "/"), (Method::GET, "/a"), (Method::DELETE, "/a")] {
        let (status, headers, body) = test.http(method, &format!("/v2/keys{path}")).await;
        assert_eq!(headers["x-etcd-index"], "1", "{body}");
        assert!(status == 200 || body.contains(r#""index":1"#), "{body}");
    }
    let index = test.lifecycle.member().expect("serving").store.read(|store| store.v2().index());
    assert_eq!(index, Index(0), "reads and failed writes store nothing");

    put(&test, "/a", "value=first").await;
    for since in [1, 2] {
        let (_, mut events) =
            watch(&test, &format!("/?wait=true&recursive=true&waitIndex={since}")).await;
        let event = line(&mut events).await.expect("an event");
        assert!(event.contains(r#""value":"first","modifiedIndex":2"#), "{event}");
    }
    assert!(!get(&test, "/?recursive=true").await.1.contains("auth"));
    test.running.stop().await;
}
