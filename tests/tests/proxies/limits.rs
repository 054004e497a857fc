//! Limits are set and enforced through `grpc-proxy`, which passes on each refusal unchanged.

use http::{Method, StatusCode};
use quorate_tests::{Cluster, ClusterConfig, Process, Server, Suite, cases, fetch, pb};
use tonic::Code;

use crate::faults::membership::put;
use crate::proxies::identity::request;
use crate::proxies::proxy::{Proxy, endpoints};

const REFUSAL: &str = "etcdserver: limit exceeded: ";

pub fn add(suite: &mut Suite) {
    cases!(suite.on_ours(None), limits_hold_through_a_grpc_proxy);
}

async fn limits_hold_through_a_grpc_proxy(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();

    limit(&server, &proxy, "set prefix a --keys 1");
    client.put(put("a1", "1")).await.unwrap();
    let full = client.put(put("a2", "1")).await.unwrap_err();
    assert!(
        full.code() == Code::ResourceExhausted && full.message().starts_with(REFUSAL),
        "{full}"
    );
    let json = request(&proxy.port.address(), Method::POST, "/v3/kv/put", r#"{"key":"YQ=="}"#);
    assert_eq!(fetch(json).await.unwrap().status, StatusCode::TOO_MANY_REQUESTS);
    limit(&server, &proxy, "remove prefix a");

    // The member sees the proxy's address.
    limit(&server, &proxy, "set address 127.0.0.1 --watches 0");
    let mut watch = client.watch().await.unwrap();
    let create = pb::WatchCreateRequest { key: "a".into(), ..Default::default() };
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
    let refused = watch.expect().await;
    assert!(refused.canceled && refused.cancel_reason.contains(REFUSAL), "{refused:?}");

    limit(&server, &proxy, "set address 127.0.0.1 --bytes-per-second 100");
    client.put(put("large", &"x".repeat(10_000))).await.unwrap();
    let excess = client.put(put("a2", "1")).await.unwrap_err();
    assert!(
        excess.code() == Code::Unavailable && excess.message().starts_with(REFUSAL),
        "{excess}"
    );
    limit(&server, &proxy, "remove address 127.0.0.1");
    client.put(put("a2", "1")).await.unwrap();
}

/// Runs `quoratectl limit` through the proxy.
fn limit(server: &Server, proxy: &Proxy, arguments: &str) {
    let mut command = Process::command(server.path.with_file_name("quoratectl"));
    command.args(["--endpoints", &proxy.port.url(), "limit"]).args(arguments.split(' '));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{arguments}: {output:?}");
}
