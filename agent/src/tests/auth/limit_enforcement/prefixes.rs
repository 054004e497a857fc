//! Limits on the keys and bytes under a prefix.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{AlarmRequest, AlarmResponse, DeleteRangeRequest};
use api::limits::{LimitTarget, LimitValues, REFUSAL_PREFIX};
use http::Method;
use storage::DataDir;
use tempfile::TempDir;
use tonic::Code;

use super::{assert_refused, metric, remove, set, usage};
use crate::tests::auth::world::{AuthFixture, Nothing, put};
use crate::tests::client::{TestMember, eventually};

fn app() -> LimitTarget {
    LimitTarget::Prefix(b"/app/".to_vec())
}

fn keys(count: u64) -> LimitValues {
    LimitValues { keys: Some(count), ..LimitValues::default() }
}

fn deletion(key: &'static str) -> DeleteRangeRequest {
    DeleteRangeRequest { key: key.into(), ..DeleteRangeRequest::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prefix_at_its_byte_limit_refuses_growth_and_raises_no_alarm() {
    let world = AuthFixture::start(&[]).await;
    let (root, member) = (world.nobody(), &world.test);
    set(&root, &app(), LimitValues { bytes: Some(1000), ..LimitValues::default() }).await;
    for _ in 0..3 {
        member.put("/app/a", &[0; 850]).await.expect("history does not count");
    }
    assert_eq!(metric(&world, "quorate_limits_near").await, 1);

    let revision = world.member.store.current_revision();
    assert_refused(member.put("/app/a", &[0; 6000]).await, Code::ResourceExhausted, "1000 bytes");
    assert_refused(member.put("/app/b", &[0; 500]).await, Code::ResourceExhausted, "/app/");
    assert_eq!(world.member.store.current_revision(), revision);
    assert_eq!(metric(&world, "quorate_limits_exceeded").await, 1);
    assert_eq!(metric(&world, "quorate_limit_refused_requests_total").await, 2);

    let listed: AlarmResponse =
        member.unary("Maintenance/Alarm", &AlarmRequest::default()).await.expect("listed");
    assert!(listed.alarms.is_empty(), "{listed:?}");
    assert_eq!(member.http(Method::GET, "/health").await.0, 200);
    for key in ["/app", "/app0", "/other/a"] {
        member.put(key, &[0; 5000]).await.expect("outside the prefix");
    }
    member.put("/app/a", b"").await.expect("a value may shrink");
    member.put("/app/b", &[0; 500]).await.expect("the value fits now");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prefix_above_its_key_limit_refuses_whole_transactions_and_allows_deletions() {
    let world = AuthFixture::start(&[]).await;
    let (root, member) = (world.nobody(), &world.test);
    for key in ["/app/a", "/app/b", "/app/c"] {
        member.put(key, b"").await.expect("no limit yet");
    }
    set(&root, &app(), keys(2)).await;
    let write = |key: &str| Request::RequestPut(put(key));
    let growth = root.txn(vec![write("/other"), write("/app/d")]).await;
    assert_refused(growth, Code::ResourceExhausted, "2 keys");
    assert_eq!(member.get("/other").await.count, 0);

    let rename = vec![Request::RequestDeleteRange(deletion("/app/c")), write("/app/d")];
    assert_refused(root.txn(rename.clone()).await, Code::ResourceExhausted, "2 keys");
    for key in ["/app/a", "/app/b"] {
        assert_refused(member.put("/app/e", b"").await, Code::ResourceExhausted, "2 keys");
        let _: Nothing = member.unary("KV/DeleteRange", &deletion(key)).await.expect("deleted");
    }
    member.put("/app/e", b"").await.expect("below the limit");
    root.txn(rename).await.expect("at the limit, a rename adds no key");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn json_and_v2_keys_share_the_limit_of_a_prefix() {
    let world = AuthFixture::start(&["--enable-v2=true"]).await;
    let (root, member) = (world.nobody(), &world.test);
    set(&root, &app(), keys(1)).await;
    // The key is "/app/a".
    let json =
        |path: &'static str| member.http_with(Method::POST, path, &[], r#"{"key":"L2FwcC9h"}"#);
    let v2 = |method: Method| member.http(method, "/v2/keys/app/b?value=1");

    assert_eq!(json("/v3/kv/put").await.0, 200);
    let (status, _, body) = v2(Method::PUT).await;
    assert!(status == 429 && body.contains(REFUSAL_PREFIX), "{status} {body}");
    assert_eq!(v2(Method::GET).await.0, 404);
    assert_eq!(json("/v3/kv/deleterange").await.0, 200);

    assert_eq!(v2(Method::PUT).await.0, 201);
    let (status, _, body) = json("/v3/kv/put").await;
    assert!(status == 429 && body.contains(REFUSAL_PREFIX), "{status} {body}");
    assert_eq!(v2(Method::DELETE).await.0, 200);
    assert_eq!(json("/v3/kv/put").await.0, 200);
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limit_and_usage_survive_a_restart() {
    let directory = TempDir::new().expect("a directory for the test");
    let start = async || {
        let data_dir = directory.path().join("data");
        let test = TestMember::start_with(&[], |config| config.data_dir = data_dir).await;
        let member = test.lifecycle.member().expect("the member is serving");
        AuthFixture { test, member }
    };
    let world = start().await;
    set(&world.nobody(), &app(), keys(2)).await;
    world.test.put("/app/a", b"1").await.expect("within the limit");
    assert_eq!(world.test.http(Method::PUT, "/v2/keys/app/b?value=1").await.0, 201);
    let before = usage(&world.nobody()).await;
    world.stop().await;
    let data_dir = directory.path().join("data");
    eventually("the directory's lock", async || DataDir::open(&data_dir).ok().map(drop)).await;

    let world = start().await;
    assert_eq!(usage(&world.nobody()).await, before);
    assert_refused(world.test.put("/app/c", b"").await, Code::ResourceExhausted, "2 keys");
    remove(&world.nobody(), &app()).await;
    world.test.put("/app/c", b"").await.expect("no limit");
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn report_only_limit_counts_writes_until_it_is_enforced() {
    let world = AuthFixture::start(&[]).await;
    let root = world.nobody();
    set(&root, &app(), LimitValues { report_only: true, ..keys(1) }).await;
    for key in ["/app/a", "/app/b", "/app/c"] {
        root.put(key).await.expect("only reported");
    }
    let reported = usage(&root).await;
    assert_eq!((reported.keys, reported.refused_recently), (3, 2));
    assert_eq!(metric(&world, "quorate_limit_reported_requests_total").await, 2);
    assert_eq!(metric(&world, "quorate_limit_refused_requests_total").await, 0);
    assert_eq!(metric(&world, "quorate_limits_exceeded").await, 0);

    set(&root, &app(), keys(3)).await;
    assert_refused(root.put("/app/d").await, Code::ResourceExhausted, "3 keys");
    set(&root, &app(), keys(4)).await;
    assert_eq!(metric(&world, "quorate_limits").await, 1);
    root.put("/app/d").await.expect("the limit was raised");
    world.stop().await;
}
