//! Usage and Top show a caller only what it may read.

use client::top::{TopRequest, TopResponse};
use client::usage::{Usage, UsageRequest, UsageResponse, UsageV2Request};
use futures::FutureExt;
use transport::rpc::caller::{Caller, Connection};
use transport::rpc::method::Method;

use super::v2::{basic, enable_v2, status};
use super::world::{AuthFixture, Client, DENIED, text};
use crate::member::model::caller::{CallerId, Size};
use crate::tests::client::{Refusal, TestMember, eventually};
use crate::tests::v2::watch;

fn query(prefix: &str) -> UsageRequest {
    UsageRequest { prefix: prefix.into(), depth: 3, limit: 100 }
}

async fn usage(client: &Client<'_>, prefix: &str) -> Result<UsageResponse, Refusal> {
    client.call(Method::Usage, &query(prefix)).await
}

async fn usage_v2(world: &AuthFixture, authorization: &str) -> Result<UsageResponse, Refusal> {
    let mut client = world.nobody();
    client.headers.insert("authorization", authorization.parse().expect("a header value"));
    client.call(Method::UsageV2, &UsageV2Request { query: query("") }).await
}

fn names(list: &[Usage]) -> Vec<&str> {
    let mut names: Vec<_> = list.iter().map(|it| str::from_utf8(&it.name).expect("text")).collect();
    names.sort_unstable();
    names
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_counts_only_the_keys_that_the_user_may_read() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    for key in ["a", "ab", "r/x/1", "r/x/1", "secret/1", "secret/1", "w/1"] {
        root.put(key).await.expect("written");
    }
    let all = usage(&root, "").await.expect("root reads everything");
    assert_eq!((all.total.keys, all.is_partial), (5, false));
    assert_eq!(all.total.bytes(), world.member.store.read(store::Store::bytes_in_use));

    let own = usage(&alice, "").await.expect("a part");
    assert_eq!((own.total.keys, own.is_partial, own.prefixes_omitted), (2, true, 0));
    assert_eq!(names(&own.prefixes), ["r/", "r/x/"]);
    assert_eq!(names(&own.largest_keys), ["a", "r/x/1"]);
    assert_eq!(names(&own.most_rewritten_keys), ["r/x/1"]);
    assert!(!usage(&alice, "r/").await.expect("readable").is_partial);
    for prefix in ["secret/", "w/", "absent/"] {
        assert_eq!(text(usage(&alice, prefix).await), DENIED, "{prefix}");
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_keys_and_clients_are_shown_by_v2_permissions_only() {
    let world = AuthFixture::with_users(&[]).await;
    let (token, owner) = (world.login("root", "root").await.expect("a token"), basic("root:v2"));
    enable_v2(&world, &token).await;
    for (request, body) in [
        ("PUT /auth/roles/app", r#"{"role":"app","permissions":{"kv":{"read":["/app/*"]}}}"#),
        ("PUT /auth/users/app", r#"{"user":"app","password":"v2","roles":["app"]}"#),
        ("PUT /keys/app/a?value=1", ""),
        ("PUT /keys/app/_token/b?value=1", ""),
        ("PUT /keys/other/c?value=1", ""),
    ] {
        assert!(status(&world, &owner, request, body).await < 300, "{request}");
    }
    let all = usage_v2(&world, &owner).await.expect("v2 root");
    assert_eq!(
        (names(&all.prefixes), names(&all.largest_keys)),
        (vec!["/app/", "/other/"], vec!["/app/a", "/other/c"])
    );
    assert_eq!(all.total.keys, 6, "directories and hidden keys count, users and roles do not");
    let own = usage_v2(&world, &basic("app:v2")).await.expect("a part");
    assert_eq!(
        (names(&own.prefixes), names(&own.largest_keys), own.is_partial),
        (vec!["/app/"], vec!["/app/a"], true)
    );
    assert_eq!(text(usage_v2(&world, &token).await), DENIED, "v3's root is no v2 user");

    let root = world.with_token(&token);
    for (password, is_shown) in [("root", false), ("v2", true)] {
        let v2_login = api::v2_backup::V2Query::with_login(Some(&("root".into(), password.into())));
        let top: TopResponse =
            root.call(Method::Top, &TopRequest { v2_login }).await.expect("root");
        assert_eq!(top.prefixes.iter().any(|it| it.prefix.prefix == b"/other/"), is_shown);
        assert_eq!(top.clients.iter().any(|it| it.client.user == b"app"), is_shown);
        assert_eq!(top.is_v2_withheld, !is_shown);
    }
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn top_counts_errors_and_open_watches() {
    let world = AuthFixture::with_users(&[]).await;
    let (root, alice) = (world.user("root").await, world.user("alice").await);
    let loads = async || {
        let top: TopResponse = root.call(Method::Top, &TopRequest::default()).await.expect("root");
        let client = top.clients.iter().find(|it| it.client.user == b"alice").expect("alice");
        let prefix = top.prefixes.iter().find(|it| it.prefix.prefix == b"r/").expect("her prefix");
        [client.load, prefix.load].map(|load| (load.errors, load.watches))
    };
    let turn = || world.member.fairness.read_turn(CallerId::default(), Size::Large).now_or_never();
    let busy: Vec<_> = std::iter::from_fn(turn).collect();
    let _: TopResponse = root.call(Method::Top, &TopRequest::default()).await.expect("no wait");
    drop(busy);
    alice.put("r/1").await.expect_err("read-only");
    let mut stream = alice.watch().await;
    for key in ["r/1", "r/2"] {
        stream.create(key, "").await;
        assert!(stream.watched().await.created);
    }
    assert_eq!(loads().await, [(1, 2); 2]);
    drop(stream);
    eventually("no open watch", async || (loads().await == [(1, 0); 2]).then_some(())).await;
    world.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dropped_request_counts_as_canceled_in_the_metrics_and_in_top() {
    let test = TestMember::start(&[]).await;
    let member = test.lifecycle.member().expect("a member");
    let (connection, headers) = (Connection::default(), http::HeaderMap::new());
    for method in [Method::Put, Method::Snapshot] {
        drop(member.begin_call(method, &Caller::grpc(&connection, &headers)));
    }
    let metrics = test.http(http::Method::GET, "/metrics").await.2;
    for method in ["Put", "Snapshot"] {
        for series in ["started_total{", r#"handled_total{grpc_code="Canceled","#] {
            let start = format!(r#"grpc_server_{series}grpc_method="{method}""#);
            let line = metrics.lines().find(|line| line.starts_with(&start)).expect(&start);
            assert!(line.ends_with(" 1"), "{line}");
        }
    }
    let top = member.recorder.traffic.report(&member.recorder.watches, &member.watchers, true);
    let local = top.clients.iter().find(|it| it.client.address.is_empty()).expect("the caller");
    assert_eq!((local.load.requests, local.load.errors), (2, 2));
    drop(member);
    test.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn top_shows_no_hidden_name_of_a_v2_watch() {
    let test = TestMember::start(&[]).await;
    let mut watches = Vec::new();
    for path in ["/_s3cret/key", "/app/_s3cret", "/app/_s3cret/a/b"] {
        for recursive in [false, true] {
            watches.push(watch(&test, &format!("{path}?wait=true&recursive={recursive}")).await);
        }
    }
    let member = test.lifecycle.member().expect("a member");
    let top = member.recorder.traffic.report(&member.recorder.watches, &member.watchers, true);
    let v2 = top.prefixes.iter().filter(|it| it.prefix.is_v2);
    let mut prefixes: Vec<_> = v2.map(|it| (&*it.prefix.prefix, it.load.watches)).collect();
    prefixes.sort_unstable();
    assert_eq!(prefixes, [(&b"/"[..], 2), (b"/app/", 4)]);
    drop((watches, member));
    test.running.stop().await;
}
