//! Limits are set and enforced through the proxies, which pass on each refusal unchanged.

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Process, Server, Suite, cases, fetch, pb};
use tonic::{Code, Status};

use crate::faults::membership::put;
use crate::proxies::http::{ask, proxied};
use crate::proxies::identity::request;
use crate::proxies::proxy::{Proxy, endpoints};

const REFUSAL: &str = "etcdserver: limit exceeded: ";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        limits_hold_through_a_grpc_proxy,
        limits_hold_through_an_http_proxy,
        limits_hold_through_a_gateway
    );
}

async fn limits_hold_through_a_grpc_proxy(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let (client, url) = (proxy.client(), proxy.port.url());

    limit(&server, &url, "set prefix a --keys 1");
    client.put(put("a1", "1")).await.unwrap();
    assert_prefix_is_full(client.put(put("a2", "1")).await.unwrap_err());
    let json = request(&proxy.port.address(), Method::POST, "/v3/kv/put", r#"{"key":"YQ=="}"#);
    assert_eq!(fetch(json).await.unwrap().status, StatusCode::TOO_MANY_REQUESTS);
    limit(&server, &url, "remove prefix a");

    // The member sees the proxy's address.
    limit(&server, &url, "set address 127.0.0.1 --watches 0");
    let mut watch = client.watch().await.unwrap();
    let create = pb::WatchCreateRequest { key: "a".into(), ..Default::default() };
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
    let refused = watch.expect().await;
    assert!(refused.canceled && refused.cancel_reason.contains(REFUSAL), "{refused:?}");

    limit(&server, &url, "set address 127.0.0.1 --calls-per-second 1");
    let burst = futures::future::join_all((0..20).map(|_| client.put(put("a2", "1")))).await;
    let excess = burst.into_iter().find_map(Result::err).expect("a refusal");
    assert!(
        excess.code() == Code::Unavailable && excess.message().starts_with(REFUSAL),
        "{excess}"
    );
    limit(&server, &url, "remove address 127.0.0.1");
    client.put(put("a2", "1")).await.unwrap();
}

async fn limits_hold_through_an_http_proxy(server: Server) {
    let (cluster, proxy) = proxied(&server, "on").await;
    let url = format!("http://{}", cluster.members[proxy].client_address());
    limit(&server, &url, "set prefix /a --keys 0");
    let full = ask(&cluster, proxy, Method::PUT, "/v2/keys/a?value=1").await;
    assert!(
        full.status == StatusCode::TOO_MANY_REQUESTS && full.body.contains(REFUSAL),
        "{full:?}"
    );
    let client = cluster.members[proxy].client();
    assert_prefix_is_full(client.put(put("/a", "1")).await.unwrap_err());

    limit(&server, &url, "remove prefix /a");
    let created = ask(&cluster, proxy, Method::PUT, "/v2/keys/a?value=1").await;
    assert_eq!(created.status, StatusCode::CREATED, "{created:?}");
    client.put(put("/a", "1")).await.unwrap();
}

async fn limits_hold_through_a_gateway(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["gateway", "start", &endpoints(&cluster)]).await;
    let (client, url) = (proxy.client(), proxy.port.url());
    limit(&server, &url, "set prefix a --keys 0");
    assert_prefix_is_full(client.put(put("a", "1")).await.unwrap_err());
    limit(&server, &url, "remove prefix a");
    client.put(put("a", "1")).await.unwrap();
}

#[track_caller]
fn assert_prefix_is_full(refusal: Status) {
    assert_eq!(refusal.code(), Code::ResourceExhausted, "{refusal}");
    assert!(refusal.message().starts_with(REFUSAL), "{refusal}");
}

/// Runs `quoratectl limit` through the proxy at `url`.
fn limit(server: &Server, url: &str, arguments: &str) {
    let mut command = Process::command(server.path.with_file_name("quoratectl"));
    command.args(["--endpoints", url, "limit"]).args(arguments.split(' '));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{arguments}: {output:?}");
}
