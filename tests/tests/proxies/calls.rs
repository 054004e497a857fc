//! `grpc-proxy start` forwards all kinds of calls and avoids unreachable members.

use quorate_tests::{
    Cluster, ClusterConfig, Server, Suite, WebRequest, cases, eventually, fetch, pb,
};

use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), grpc_proxy_forwards_calls);
    cases!(suite.on_ours(None), grpc_proxy_avoids_unreachable_members, proxies_use_a_replica);
}

fn put(key: &str, value: &str) -> pb::PutRequest {
    pb::PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..Default::default()
    }
}

fn range(key: &str, serializable: bool) -> pb::RangeRequest {
    pb::RangeRequest { key: key.to_owned().into(), serializable, ..Default::default() }
}

async fn proxies_use_a_replica(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let index = cluster.add_replica(&[]).await;
    let endpoints = format!("--endpoints={}", cluster.members[index].client_address());
    for role in ["grpc-proxy", "gateway"] {
        let proxy = Proxy::start(&server, &[role, "start", &endpoints]).await;
        proxy.client().put(put("a", role)).await.unwrap();
        assert_eq!(proxy.client().range(range("a", false)).await.unwrap().kvs[0].value, role);
    }
}

async fn grpc_proxy_forwards_calls(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();
    client.put(put("a", "1")).await.unwrap();
    for serializable in [false, true] {
        let answer = client.range(range("a", serializable)).await.unwrap();
        assert_eq!(&answer.kvs[0].value[..], b"1");
    }
    // A read through the proxy sees earlier writes through it, although the proxy shares reads.
    for number in 0..50 {
        let value = number.to_string();
        client.put(put("a", &value)).await.unwrap();
        let answer = client.range(range("a", true)).await.unwrap();
        assert_eq!(&answer.kvs[0].value[..], value.as_bytes());
    }
    let lease = client.lease_grant(pb::LeaseGrantRequest { ttl: 100, id: 0 }).await.unwrap();
    let mut renewing = client.keep_alive().await.unwrap();
    renewing.send(pb::LeaseIdRequest { id: lease.id }).await;
    assert_eq!(renewing.expect().await.id, lease.id);
    // The member's error is passed through unchanged.
    let refused = client.range(range("", false)).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: key is not provided");
}

async fn grpc_proxy_avoids_unreachable_members(server: Server) {
    let mut cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();
    for away in 1..3 {
        cluster.members[away].kill();
        // A request that was in flight when its member was killed may fail.
        let mut failed = 0;
        for number in 0..30 {
            failed += usize::from(client.put(put("a", &number.to_string())).await.is_err());
        }
        assert!(failed <= 1, "{failed} of 30 writes failed");
        cluster.members[away].start();
        cluster.all_ready().await;
    }
    for member in &mut cluster.members {
        member.kill();
    }
    eventually("the proxy logs the unreachable member", async || {
        let page = fetch(WebRequest::get(&proxy.port.address(), "/version")).await.ok()?;
        let address = cluster.members[0].client_address();
        let is_said = page.status.as_u16() == 503 && page.body.contains(&address);
        is_said.then_some(())
    })
    .await;
}
