//! Tests of the admin API over a real unix socket.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::etcdserverpb::{AlarmRequest, AlarmResponse, AlarmType};
use bytes::Bytes;
use http::{HeaderMap, Method, Request};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::TokioIo;
use raft::LeaveError;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::UnixStream;

use super::client::{DEADLINE, TestMember, eventually};
use crate::admin::Server;
use crate::member::lifecycle::{Lifecycle, State};
use crate::services::operator_lock::{self, LockError};

/// An open admin socket in a directory of its own.
struct Socket {
    server: Server,
    path: PathBuf,
    _directory: TempDir,
}

impl Socket {
    async fn open(lifecycle: &Arc<Lifecycle>) -> Self {
        let directory = TempDir::new().expect("a directory for the test");
        let path = directory.path().join("admin.sock");
        let server = Server::open(&path, lifecycle.clone()).await.expect("the socket opens");
        Self { server, path, _directory: directory }
    }

    async fn get(&self, path: &str) -> Value {
        let (status, _, answer) = ask(&self.path, Method::GET, path, "").await;
        assert_eq!(status, 200, "{answer}");
        answer
    }

    async fn post(&self, path: &str, body: Value) -> (u16, Value) {
        let (status, _, answer) = ask(&self.path, Method::POST, path, &body.to_string()).await;
        (status, answer)
    }
}

async fn ask(socket: &Path, method: Method, path: &str, body: &str) -> (u16, HeaderMap, Value) {
    let stream = UnixStream::connect(socket).await.expect("connected");
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.expect("HTTP/1");
    host::task::spawn(connection);
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("host", "quorate")
        .body(Full::new(Bytes::copy_from_slice(body.as_bytes())))
        .expect("a request");
    let answer = tokio::time::timeout(DEADLINE, sender.send_request(request)).await;
    let (head, body) = answer.expect("in time").expect("an answer").into_parts();
    let body = body.collect().await.expect("a body").to_bytes();
    let value = serde_json::from_slice(&body).unwrap_or_else(|error| panic!("{error}: {body:?}"));
    (head.status.as_u16(), head.headers, value)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_root_password_is_reset_for_v2_and_v3() {
    use base64::prelude::{BASE64_STANDARD, Engine};
    let member = TestMember::start(&["--bcrypt-cost=4"]).await;
    let socket = Socket::open(&member.lifecycle).await;
    let send = async |method, path, body: Value| {
        member.http_with(method, path, &[], &body.to_string()).await.0
    };
    let guest =
        json!({ "role": "guest", "permissions": { "kv": { "read": ["/*"], "write": [] } } });
    for (method, path, body) in [
        (Method::PUT, "/v2/auth/users/root", json!({ "user": "root", "password": "lost" })),
        (Method::PUT, "/v2/auth/roles/guest", guest),
        (Method::PUT, "/v2/auth/enable", json!({})),
        (Method::POST, "/v3/auth/user/add", json!({ "name": "root", "password": "lost" })),
        (
            Method::POST,
            "/v3/auth/user/add",
            json!({ "name": "a", "options": { "no_password": true } }),
        ),
        (Method::POST, "/v3/auth/user/grant", json!({ "user": "root", "role": "root" })),
    ] {
        assert!(send(method, path, body).await < 300, "{path}");
    }
    let v2_root = format!("Basic {}", BASE64_STANDARD.encode("root:lost"));
    let headers = [("authorization", v2_root.as_str())];
    assert_eq!(member.http_with(Method::POST, "/v3/auth/enable", &headers, "{}").await.0, 200);
    let logs_in = async |v2: bool, password: &str| {
        if !v2 {
            let login = json!({ "name": "root", "password": password });
            return send(Method::POST, "/v3/auth/authenticate", login).await == 200;
        }
        let basic = format!("Basic {}", BASE64_STANDARD.encode(format!("root:{password}")));
        member.http_with(Method::GET, "/v2/auth/users", &[("authorization", &basic)], "").await.0
            == 200
    };
    for v2 in [false, true] {
        assert!(logs_in(v2, "lost").await);
        let (status, reset) =
            socket.post("/v1/reset-password", json!({ "user": "root", "v2": v2 })).await;
        assert_eq!(status, 200, "{reset}");
        assert!(logs_in(v2, reset["password"].as_str().expect("a password")).await);
        assert!(!logs_in(v2, "lost").await);
        assert_eq!(
            socket.post("/v1/reset-password", json!({ "user": "x", "v2": v2 })).await.0,
            404
        );
    }
    assert_eq!(socket.post("/v1/reset-password", json!({ "user": "a" })).await.0, 409);
    let auth = socket.get("/v1/auth").await;
    assert_eq!((&auth["v2_users"], &auth["v2_guest_access"]), (&json!(["root"]), &json!(true)));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_and_roles_are_managed_without_credentials() {
    let member = TestMember::start(&["--bcrypt-cost=4"]).await;
    let socket = Socket::open(&member.lifecycle).await;
    let change =
        async |changes: Value| socket.post("/v1/auth", json!({ "changes": changes })).await;
    let changes = json!([
        { "op": "add-user", "user": "root", "password": "one" },
        { "op": "grant-role", "user": "root", "role": "root" },
        { "op": "enable" },
        { "op": "add-user", "user": "app" },
        { "op": "add-role", "role": "app" },
        { "op": "grant-prefix", "role": "app", "prefix": "/é" },
        { "op": "grant-prefix", "role": "app", "prefix": "/old/" },
        { "op": "revoke-prefix", "role": "app", "prefix": "/old/" },
        { "op": "grant-role", "user": "app", "role": "app" },
    ]);
    assert_eq!(change(changes).await, (200, json!({ "applied": 9 })));
    let expected = json!({
        "enabled": true,
        "users": {
            "app": { "roles": ["app"], "no_password": true },
            "root": { "roles": ["root"], "no_password": false },
        },
        "roles": { "app": ["/é"] },
        "v2_users": [],
        "v2_guest_access": false,
    });
    assert_eq!(socket.get("/v1/auth").await, expected);
    let set =
        |user, password| json!([{ "op": "set-password", "user": user, "password": password }]);
    assert_eq!(change(set("root", "one")).await.1["applied"], 0, "tokens stay valid");
    assert_eq!(change(set("root", "two")).await.1["applied"], 1);
    assert_eq!(change(set("app", "two")).await.0, 409);
    let login = json!({ "name": "root", "password": "two" }).to_string();
    assert_eq!(member.http_with(Method::POST, "/v3/auth/authenticate", &[], &login).await.0, 200);
    let bad = json!([{ "op": "disable" }, { "op": "grant-prefix", "role": "app", "prefix": "" }]);
    assert_eq!(change(bad).await.0, 400);
    assert_eq!(socket.get("/v1/auth").await, expected, "an invalid list changes nothing");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_member_reports_its_full_status() {
    let member = TestMember::start(&["--name=one"]).await;
    let socket = Socket::open(&member.lifecycle).await;
    member.put("k", b"v").await.expect("accepted");
    let status = eventually("the member to publish its name", async || {
        let status = socket.get("/v1/status").await;
        (status["state"] == "member" && status["members"][0]["name"] == "one").then_some(status)
    })
    .await;
    let id = status["member_id"].as_str().expect("an id").to_owned();
    assert_eq!(id.len(), 16, "{id}");
    assert_eq!(status["cluster_id"].as_str().map(str::len), Some(16));
    for (key, expected) in [
        ("name", json!("one")),
        ("version", json!(env!("CARGO_PKG_VERSION"))),
        ("etcd_version", json!(api::ETCD_VERSION)),
        ("reason", json!("")),
        ("leader", json!(id)),
        ("is_leader", json!(true)),
        ("is_learner", json!(false)),
        ("is_ready", json!(true)),
        ("revision", json!(2)),
        ("stop", json!({"verdict": "interrupts"})),
        ("operation", Value::Null),
        ("tombstones", json!([])),
        ("alarms", json!([])),
        ("health", json!("healthy")),
        ("advice", json!([])),
        ("waits", json!([])),
        ("archives", json!([])),
        ("snapshots", json!([])),
        ("version_notice", Value::Null),
    ] {
        assert_eq!(status[key], expected, "{key} in {status}");
    }
    for index in ["began_s", "term", "applied_index", "committed_index"] {
        assert!(status[index].as_u64() > Some(0), "{index} in {status}");
    }
    let expected = json!({
        "id": id,
        "name": "one",
        "peer_urls": ["http://localhost:2380"],
        "client_urls": ["http://127.0.0.1:2379"],
        "is_learner": false,
        "is_replica": false,
        "zone": null,
        "leader_priority": 1,
        "is_leader": true,
        "is_alive": true,
        "version": env!("CARGO_PKG_VERSION"),
        "impairments": [],
        "removal": {"verdict": "interrupts"},
    });
    assert_eq!(
        (&status["findings"][0]["kind"], status["findings"].get(1)),
        (&json!("no_backup"), None)
    );
    assert_eq!(status["members"], json!([expected]));
    member.running.stop().await;
    let status = socket.get("/v1/status").await;
    assert_eq!(status["member_id"], Value::Null, "the member has stopped");
    assert_eq!(status["is_ready"], false);
}

#[tokio::test]
async fn only_status_is_served_before_the_member_starts() {
    let (lifecycle, _leave_requests) = Lifecycle::new("a");
    let socket = Socket::open(&lifecycle).await;
    lifecycle.enter(State::Joining, "no seed answers");
    let status = socket.get("/v1/status").await;
    assert_eq!(
        (&status["state"], &status["reason"]),
        (&json!("joining"), &"no seed answers".into())
    );
    assert_eq!(status["name"], "a");
    assert_eq!(status["stop"], json!({"verdict": "safe"}));
    for key in ["cluster_id", "member_id", "leader", "operation", "health"] {
        assert_eq!(status[key], Value::Null, "{key}");
    }
    for (path, body) in [
        ("/v1/compact", json!({})),
        ("/v1/defragment", json!({})),
        ("/v1/alarms/disarm", json!({})),
        ("/v1/confirm-move", json!({})),
        ("/v1/leave", json!({})),
        ("/v1/remove", json!({ "member": "b" })),
        ("/v1/turn", json!({ "name": "restart" })),
    ] {
        let (status, answer) = socket.post(path, body).await;
        assert_eq!((status, &answer["code"]), (503, &json!("no-member")), "{path}: {answer}");
    }
    let (_, answer) = socket.post("/v1/compact", json!({})).await;
    let line = "no member is running in this process: the state is joining (no seed answers)";
    assert_eq!(answer["error"], line);
}

#[tokio::test]
async fn invalid_request_gets_an_error_message_and_code() {
    let (lifecycle, _leave_requests) = Lifecycle::new("a");
    let socket = Socket::open(&lifecycle).await;
    let long = format!("{{\"member\":\"{}\"}}", "x".repeat(70_000));
    for (method, path, body, status, code) in [
        (Method::GET, "/", "", 404, "unknown-path"),
        (Method::GET, "/v1/status/", "", 404, "unknown-path"),
        (Method::GET, "/v2/status", "", 404, "unknown-path"),
        (Method::POST, "/v1/status", "{}", 405, "method-not-allowed"),
        (Method::GET, "/v1/turn", "", 405, "method-not-allowed"),
        (Method::PUT, "/v1/leave", "{}", 405, "method-not-allowed"),
        (Method::POST, "/v1/remove", "{", 400, "bad-request"),
        (Method::POST, "/v1/remove", "", 400, "bad-request"),
        (Method::POST, "/v1/remove", "{\"member\":7}", 400, "bad-request"),
        (Method::POST, "/v1/remove", "{\"member\":\"a\",\"by\":1}", 400, "bad-request"),
        (Method::POST, "/v1/remove", "{\"member\":\"a\",\"reason\":\"x\"}", 400, "bad-request"),
        (
            Method::POST,
            "/v1/remove",
            "{\"member\":\"a\",\"reason\":\"replaced\"}",
            400,
            "bad-request",
        ),
        (Method::POST, "/v1/remove", &long, 413, "too-large"),
        (Method::POST, "/v1/leave", "{\"now\":true}", 400, "bad-request"),
        (Method::POST, "/v1/compact", "{\"revision\":\"7\"}", 400, "bad-request"),
        (Method::POST, "/v1/turn", "{\"name\":\"a/b\"}", 400, "bad-request"),
        (Method::POST, "/v1/turn", "{\"name\":\"a\",\"ttl_s\":0}", 400, "bad-request"),
        (Method::POST, "/v1/turn", "{\"name\":\"a\",\"ttl_s\":3601}", 400, "bad-request"),
        (Method::DELETE, "/v1/turn", "", 400, "bad-request"),
        (Method::DELETE, "/v1/turn?name=A", "", 400, "bad-request"),
    ] {
        let (found, headers, answer) = ask(&socket.path, method.clone(), path, body).await;
        let what = format!("{method} {path} {:.40}: {answer}", body);
        assert_eq!((found, &answer["code"]), (status, &json!(code)), "{what}");
        let line = answer["error"].as_str().expect("a line");
        assert!(!line.is_empty() && !line.contains('\n'), "{what}");
        assert_eq!(headers["content-type"], "application/json");
        assert_eq!(headers.contains_key("allow"), status == 405, "{what}");
    }
    let (_, headers, _) = ask(&socket.path, Method::PUT, "/v1/turn", "").await;
    assert_eq!(headers["allow"], "POST, DELETE");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_accepts_the_current_or_a_given_revision() {
    let member = TestMember::start(&[]).await;
    let socket = Socket::open(&member.lifecycle).await;
    for _ in 0..4 {
        member.put("k", b"v").await.expect("accepted");
    }
    let answer = socket.post("/v1/compact", json!({ "revision": 3, "physical": true })).await;
    assert_eq!(answer, (200, json!({ "revision": 3 })));
    let (status, answer) = socket.post("/v1/compact", json!({ "revision": 2 })).await;
    assert_eq!((status, &answer["code"]), (400, &json!("out-of-range")));
    assert_eq!(answer["error"], "etcdserver: mvcc: required revision has been compacted");
    let (status, _) = socket.post("/v1/compact", json!({ "revision": 99 })).await;
    assert_eq!(status, 400, "a future revision");
    assert_eq!(socket.post("/v1/compact", json!({})).await, (200, json!({ "revision": 5 })));
    let (status, answer) = socket.post("/v1/defragment", json!({})).await;
    assert_eq!(status, 200);
    assert!(answer["bytes_before"].as_u64() > Some(0) && answer["bytes_after"].as_u64() > Some(0));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn alarms_are_listed_and_cleared() {
    let member = TestMember::start(&[]).await;
    let socket = Socket::open(&member.lifecycle).await;
    let id = socket.get("/v1/status").await["member_id"].as_str().expect("an id").to_owned();
    let raise = AlarmRequest {
        action: 1,
        member_id: u64::from_str_radix(&id, 16).expect("hex"),
        alarm: AlarmType::Nospace.into(),
    };
    let _: AlarmResponse = member.unary("Maintenance/Alarm", &raise).await.expect("raised");
    let alarms = json!([{ "member": id, "alarm": "NOSPACE" }]);
    assert_eq!(socket.get("/v1/status").await["alarms"], alarms);
    let (status, answer) = socket.post("/v1/turn", json!({ "name": "restart" })).await;
    assert_eq!((status, &answer["code"]), (409, &json!("no-space")), "a lock is a key too");
    let disarmed = socket.post("/v1/alarms/disarm", json!({})).await;
    assert_eq!(disarmed, (200, json!({ "disarmed": alarms })));
    assert_eq!(socket.get("/v1/status").await["alarms"], json!([]));
    assert_eq!(socket.post("/v1/alarms/disarm", json!({})).await.1, json!({ "disarmed": [] }));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nospace_advice_names_the_largest_prefixes_except_on_the_status_page() {
    let member = TestMember::start(&["--quota-backend-bytes=148000"]).await;
    let socket = Socket::open(&member.lifecycle).await;
    for (key, bytes) in [("/tiny/k", 10), ("/huge\n/k", 90_000), ("/big/k", 20_000)] {
        member.put(key, &vec![0; bytes]).await.expect("written");
    }
    let old = format!("/v2/keys/old/_s3cret/k?value={}", "v".repeat(30_000));
    assert_eq!(member.http(Method::PUT, &old).await.0, 201);
    assert_eq!(socket.get("/v1/status").await["largest_prefixes"], json!([]));
    member.put("full", &[0; 100_000]).await.expect_err("over the quota");

    let status = socket.get("/v1/status").await;
    let largest = status["largest_prefixes"].as_array().expect("a list");
    let names: Vec<_> = largest.iter().map(|it| json!([it["prefix"], it["is_v2"]])).collect();
    assert_eq!(json!(names), json!([[r"/huge\x0a/", false], ["/old/", true], ["/big/", false]]));
    let advice = status["advice"][0].as_str().expect("advice");
    assert_eq!(
        status["findings"][0],
        json!({"kind": "no_space", "member": null, "message": advice})
    );
    assert!(advice.contains(r"largest prefixes are /huge\x0a/ (900"), "{advice}");
    let page = member.http(Method::GET, "/status/").await.2;
    assert!(page.contains("alarm NOSPACE") && !page.contains("/huge"), "{page}");
    member.running.stop().await;
}

/// Regression: one client that rewrote a few keys raised NOSPACE for all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_is_shortened_near_the_quota_and_its_prefix_is_named() {
    let flags =
        ["--quota-backend-bytes=200000", "--auto-compaction-retention=1h", "--quota-compaction=on"];
    let member = TestMember::start(&flags).await;
    let socket = Socket::open(&member.lifecycle).await;
    member.put("/large/k", &vec![0; 90_000]).await.expect("written");
    for _ in 0..200 {
        member.put("/busy/k", &[0; 4_000]).await.expect("history makes way");
    }
    let status = eventually("the finding", async || {
        let status = socket.get("/v1/status").await;
        (status["findings"][0]["kind"] == "history_shortened").then_some(status)
    })
    .await;
    assert_eq!((&status["health"], &status["alarms"]), (&json!("healthy"), &json!([])));
    let message = status["findings"][0]["message"].as_str().expect("a line");
    assert!(message.contains("most history is under /busy/ ("), "{message}");
    let page = member.http(Method::GET, "/status/").await.2;
    assert!(page.contains("history is shorter") && !page.contains("/busy"), "{page}");
    let metrics = member.http(Method::GET, "/metrics").await.2;
    assert!(metrics.contains("quorate_findings{kind=\"history_shortened\"} 1"));
    assert!(!metrics.contains("quorate_quota_compactions_total 0"));

    let v2 = format!("/v2/keys/k?value={}", "v".repeat(30_000));
    assert_eq!(member.http(Method::PUT, &v2).await.0, 201);
    member.put("/large/more", &vec![0; 55_000]).await.expect("history makes way");
    member.put("/large/excess", &vec![0; 55_000]).await.expect_err("live data fills the quota");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lock_has_one_holder_at_a_time() {
    let member = TestMember::start(&["--name=one"]).await;
    let socket = Socket::open(&member.lifecycle).await;
    let lock = json!({ "name": "restart", "ttl_s": 60 });
    let taken = (200, json!({ "holder": "one" }));
    assert_eq!(socket.post("/v1/turn", lock.clone()).await, taken);
    assert_eq!(
        socket.post("/v1/turn", lock.clone()).await,
        taken,
        "taking the lock again renews it"
    );
    let services = member.lifecycle.member().expect("the member is serving");
    let leases = || services.store.read(|store| store.leases().len());
    assert_eq!(leases(), 1, "the first lease is revoked");
    let other = operator_lock::take(&services, "restart", "two", 60).await;
    assert_eq!(other, Err(LockError::Taken { holder: "one".to_owned() }));
    let other = operator_lock::release(&services, "restart", "two").await;
    assert_eq!(other, Err(LockError::Taken { holder: "one".to_owned() }));
    operator_lock::take(&services, "upgrade", "two", 60).await.expect("another lock");
    let (status, answer) = socket.post("/v1/turn", json!({ "name": "upgrade" })).await;
    assert_eq!((status, &answer["holder"], &answer["code"]), (409, &json!("two"), &json!("taken")));

    let release = "/v1/turn?name=restart";
    for _ in 0..2 {
        let (status, _, answer) = ask(&socket.path, Method::DELETE, release, "").await;
        assert_eq!((status, answer), (200, json!({})), "releasing twice is safe");
    }
    operator_lock::take(&services, "restart", "two", 60).await.expect("free");
    assert_eq!(leases(), 2);
    drop(services);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_one_concurrent_request_gets_the_lock() {
    let member = TestMember::start(&[]).await;
    let services = member.lifecycle.member().expect("the member is serving");
    let attempts = (0..8).map(|number| {
        let services = services.clone();
        host::task::spawn(async move {
            operator_lock::take(&services, "restart", &format!("m{number}"), 60).await
        })
    });
    let mut holders = 0;
    for attempt in attempts.collect::<Vec<_>>() {
        match attempt.await.expect("no panic") {
            Ok(()) => holders += 1,
            Err(LockError::Taken { .. }) => {}
            Err(other) => panic!("{other:?}"),
        }
    }
    assert_eq!(holders, 1);
    drop(services);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lock_expires_when_its_holder_stops_renewing() {
    let member = TestMember::start(&[]).await;
    let services = member.lifecycle.member().expect("the member is serving");
    operator_lock::take(&services, "restart", "gone", 1).await.expect("free");
    let next = operator_lock::take(&services, "restart", "next", 60).await;
    assert_eq!(next, Err(LockError::Taken { holder: "gone".to_owned() }));
    eventually("the lock to expire", async || {
        operator_lock::take(&services, "restart", "next", 60).await.ok()
    })
    .await;
    drop(services);
    member.running.stop().await;
}

#[tokio::test]
async fn leave_request_waits_for_the_outcome() {
    let (lifecycle, mut leave_requests) = Lifecycle::new("a");
    let socket = Socket::open(&lifecycle).await;
    lifecycle.enter(State::Starting, "");
    let process = host::task::spawn(async move {
        for outcome in
            [Err(LeaveError::LastVoter), Err(LeaveError::NoQuorum("no leader".to_owned())), Ok(())]
        {
            leave_requests.recv().await.expect("a request").answer(outcome);
        }
    });
    for (status, key, value) in
        [(409, "code", "last-voter"), (503, "code", "no-quorum"), (200, "state", "left")]
    {
        let (found, answer) = socket.post("/v1/leave", json!({})).await;
        assert_eq!((found, &answer[key]), (status, &json!(value)), "{answer}");
    }
    process.await.expect("no panic");
}

#[tokio::test]
async fn shutdown_removes_the_socket_file_and_finishes_pending_responses() {
    let (lifecycle, mut leave_requests) = Lifecycle::new("a");
    let Socket { server, path, _directory } = Socket::open(&lifecycle).await;
    let asking = host::task::spawn({
        let path = path.clone();
        async move { ask(&path, Method::POST, "/v1/leave", "{}").await }
    });
    let order = leave_requests.recv().await.expect("a request");
    let closing = host::task::spawn(server.close());
    eventually("the socket file to be removed", async || (!path.exists()).then_some(())).await;
    order.answer(Ok(()));
    assert_eq!(asking.await.expect("no panic").0, 200);
    closing.await.expect("no panic");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_is_reported_and_changes_are_audited_with_the_unix_user() {
    let log = tempfile::NamedTempFile::new().expect("a file for the test");
    let flag = format!("--audit-log={}", log.path().display());
    let member = TestMember::start(&["--bcrypt-cost=4", &flag]).await;
    let socket = Socket::open(&member.lifecycle).await;
    member.put("/app/\n/key", b"value").await.expect("written");
    let (status, usage) = socket.post("/v1/usage", json!({ "prefix": "/app/" })).await;
    assert_eq!((status, &usage["prefixes"][0]["name"]), (200, &json!(r"/app/\x0a/")));
    assert_eq!(
        socket.post("/v1/usage", json!({ "depth": 17 })).await.1["code"],
        "invalid-argument"
    );

    let changes = json!({ "changes": [{ "op": "add-user", "user": "app", "password": "s3cret" }] });
    assert_eq!(socket.post("/v1/auth", changes).await, (200, json!({ "applied": 1 })));
    socket.server.close().await;
    member.running.stop().await;
    let text = std::fs::read_to_string(log.path()).expect("the log");
    let line: Value = serde_json::from_str(text.lines().last().expect("a line")).expect("JSON");
    let user = format!("uid {}", rustix::process::geteuid().as_raw());
    assert_eq!([&line["api"], &line["user"], &line["target"]], ["admin", &user, "add user app"]);
    assert!(!text.contains("s3cret") && !text.contains("$2"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_voters_are_a_notice_and_leave_the_cluster_healthy() {
    let member = TestMember::start_with(&[], |config| config.boot.cluster_size = Some(3)).await;
    let socket = Socket::open(&member.lifecycle).await;
    let status = eventually("a verdict", async || {
        Some(socket.get("/v1/status").await).filter(|status| status["health"] == "healthy")
    })
    .await;
    assert_eq!((&status["desired_size"], &status["advice"]), (&json!(3), &json!([])));
    let notice = status["size_notice"].as_str().expect("a notice");
    assert!(notice.contains("1 of 3 desired voters"), "{notice}");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_lists_every_loaded_ca_of_each_port() {
    use crate::member::identify::certificates::{Certificates, now};
    use tls::make::{self, Authority, Usage, Validity};
    let (directory, validity) = (TempDir::new().expect("a directory"), Validity::days(now(), 90));
    let [clients, peers, next] =
        ["clients", "peers", "next"].map(|name| Authority::new(name, validity).expect("a CA"));
    let write = |file: &str, all: &[&Authority]| {
        let path = directory.path().join(file);
        let bundle: String = all.iter().map(|ca| ca.cert_pem()).collect();
        std::fs::write(&path, bundle).expect("written");
        path.display().to_string()
    };
    let pair =
        make::auto(directory.path(), &["localhost".to_owned()], Usage::Both, validity, now());
    let pair = pair.expect("a certificate");
    let mut flags = Vec::new();
    for (prefix, ca) in [("", write("c.pem", &[&clients])), ("peer-", write("p.pem", &[&peers]))] {
        flags.push(format!("--{prefix}cert-file={}", pair.cert.display()));
        flags.push(format!("--{prefix}key-file={}", pair.key.display()));
        flags.push(format!("--{prefix}trusted-ca-file={ca}"));
    }
    let member = TestMember::start(&flags.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let socket = Socket::open(&member.lifecycle).await;
    let listed = async || {
        let status = socket.get("/v1/status").await;
        let files = status["certificates"].as_array().expect("a list").iter();
        let bundles = files.filter_map(|file| {
            let all = file.get("trusted")?.as_array()?.iter().map(|ca| &ca["sha256"]);
            Some(json!([file["used_by"], all.collect::<Vec<_>>()]))
        });
        bundles.collect::<Value>()
    };
    let [c, p, n] = [&clients, &peers, &next].map(fingerprint);
    assert_eq!(listed().await, json!([["clients", [c]], ["peers", [p]], ["outgoing", [p]]]));

    write("p.pem", &[&peers, &next]);
    let expected = json!([["clients", [c]], ["peers", [p, n]], ["outgoing", [p, n]]]);
    eventually("the new CA", async || {
        member.lifecycle.certificates().iter().for_each(|all| Certificates::poll_now(all));
        (listed().await == expected).then_some(())
    })
    .await;
    member.running.stop().await;
}

fn fingerprint(ca: &tls::make::Authority) -> String {
    let der = tls::pem::parse(ca.cert_pem()).expect("PEM").remove(0).der;
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &der);
    base16ct::lower::encode_string(digest.as_ref())
}
