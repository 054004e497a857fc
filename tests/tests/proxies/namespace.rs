//! Proxies with a key namespace, and proxies that list one another, compared with etcd's proxy.

use std::collections::BTreeSet;

use bytes::Bytes;
use quorate_tests::{Client, Cluster, ClusterConfig, Server, Suite, cases, eventually, pb};

use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), clients_of_a_namespace_see_nothing_else);
    cases!(suite.on_ours(None), diagnostics_stay_within_the_namespace);
    cases!(suite.on_each(), proxies_list_one_another);
}

/// Stands for the first key and, as an end, for the last one.
const EDGE: &str = "\0";

fn put(key: &str, value: &str) -> pb::PutRequest {
    let (key, value) = (key.to_owned().into(), value.to_owned().into());
    pb::PutRequest { key, value, ..Default::default() }
}

async fn keys(client: &Client, key: &str, range_end: &str) -> Vec<Bytes> {
    let (key, range_end) = (key.to_owned().into(), range_end.to_owned().into());
    let request = pb::RangeRequest { key, range_end, ..Default::default() };
    client.range(request).await.unwrap().kvs.into_iter().map(|kv| kv.key).collect()
}

/// The first field of a usage request and of its total. As a request, it is also an empty one of the other calls.
#[derive(Clone, PartialEq, prost::Message)]
struct Named {
    #[prost(string, tag = "1")]
    name: String,
}

#[derive(Clone, PartialEq, prost::Message)]
struct UsageResponse {
    #[prost(message, required, tag = "1")]
    total: Named,
    #[prost(message, repeated, tag = "4")]
    largest_keys: Vec<Named>,
}

async fn diagnostics_stay_within_the_namespace(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let words = ["grpc-proxy", "start", &endpoints(&cluster), "--namespace=/n/"];
    let proxy = Proxy::start(&server, &words).await;
    for key in ["/n", "/n/a", "/n0"] {
        cluster.client().put(put(key, "1")).await.unwrap();
    }
    let call = async |path| proxy.client().unary::<_, UsageResponse>(path, Named::default()).await;
    let usage = call("/quoratepb.Diagnostics/Usage").await.unwrap();
    assert_eq!(
        (usage.total, usage.largest_keys),
        (Named::default(), vec![Named { name: "a".into() }])
    );
    for path in ["/quoratepb.Diagnostics/UsageV2", "/quoratepb.Diagnostics/Top"] {
        assert!(call(path).await.unwrap_err().message().contains("--namespace"), "{path}");
    }
}

async fn clients_of_a_namespace_see_nothing_else(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let words = ["grpc-proxy", "start", &endpoints(&cluster), "--namespace=/n/"];
    let proxy = Proxy::start(&server, &words).await;
    let (outside, inside) = (cluster.client(), proxy.client());
    for neighbour in ["/n", "/n0", "z"] {
        outside.put(put(neighbour, "not theirs")).await.unwrap();
    }
    let mut watch = inside.watch().await.unwrap();
    let all =
        pb::WatchCreateRequest { key: EDGE.into(), range_end: EDGE.into(), ..Default::default() };
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(all)) }).await;
    assert!(watch.expect().await.created);

    inside.put(put("a", "1")).await.unwrap();
    inside.put(put("b", "1")).await.unwrap();
    assert_eq!(keys(&inside, EDGE, EDGE).await, ["a", "b"]);
    assert_eq!(keys(&inside, "a", "b").await, ["a"]);
    assert_eq!(keys(&outside, "/n/", "/n0").await, ["/n/a", "/n/b"]);
    let mut seen = Vec::new();
    while seen.len() < 2 {
        let events = watch.expect().await.events;
        seen.extend(events.into_iter().filter_map(|event| event.kv).map(|kv| kv.key));
    }
    assert_eq!(seen, ["a", "b"]);

    let is_one = pb::Compare {
        target: pb::CompareTarget::Value as i32,
        key: "a".into(),
        with: Some(pb::CompareWith::Value(b"1".to_vec())),
        ..Default::default()
    };
    let empty = pb::DeleteRangeRequest { key: EDGE.into(), range_end: EDGE.into(), prev_kv: true };
    let emptying = pb::RequestOp { request: Some(pb::Request::DeleteRange(empty)) };
    let request =
        pb::TxnRequest { compare: vec![is_one], success: vec![emptying], failure: vec![] };
    let answer = inside.txn(request).await.unwrap();
    let Some(pb::Response::DeleteRange(deleted)) = &answer.responses[0].response else {
        panic!("{answer:?}")
    };
    let deleted: Vec<_> = deleted.prev_kvs.iter().map(|kv| &kv.key[..]).collect();
    assert_eq!(deleted, [b"a", b"b"]);
    assert_eq!(keys(&outside, EDGE, EDGE).await, ["/n", "/n0", "z"]);

    let refused = inside.put(put("", "x")).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: key is not provided");
}

async fn listed(proxy: &Proxy) -> BTreeSet<String> {
    let request = pb::MemberListRequest { linearizable: true };
    let list = proxy.client().member_list(request).await.unwrap();
    list.members.into_iter().flat_map(|member| member.client_urls).collect()
}

async fn proxies_list_one_another(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let endpoints = endpoints(&cluster);
    let alone = ["grpc-proxy", "start", &endpoints, "--advertise-client-url=a:1"];
    let alone = Proxy::start(&server, &alone).await;
    assert_eq!(listed(&alone).await, BTreeSet::from(["a:1".to_owned()]));
    let mut proxies = Vec::new();
    for address in ["b:1", "c:1"] {
        let advertised = format!("--advertise-client-url={address}");
        let together = ["--resolver-prefix=/proxies", "--resolver-ttl=60", &advertised];
        let words = [&["grpc-proxy", "start", &endpoints][..], &together].concat();
        proxies.push(Proxy::start(&server, &words).await);
    }
    for proxy in &proxies {
        eventually("both are listed", async || {
            let both = ["b:1", "c:1"].map(str::to_owned);
            (listed(proxy).await == BTreeSet::from(both)).then_some(())
        })
        .await;
    }
    assert_eq!(
        keys(&cluster.client(), "/proxies/", "/proxies0").await,
        ["/proxies/b:1", "/proxies/c:1"]
    );
}
