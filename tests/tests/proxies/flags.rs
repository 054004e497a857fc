//! What the flags of `grpc-proxy start` do, and its health and metrics paths.

use quorate_tests::{
    Cluster, ClusterConfig, Port, Server, Suite, WebRequest, cases, eventually, fetch, pb,
};
use tonic::Code;

use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        a_grpc_proxy_reports_its_health_and_metrics,
        a_grpc_proxy_limits_message_sizes,
        a_grpc_proxy_follows_the_member_list_and_finds_the_leader,
        concurrent_large_serializable_reads_all_arrive
    );
}

fn put(key: &str, bytes: usize) -> pb::PutRequest {
    pb::PutRequest {
        key: key.to_owned().into(),
        value: vec![7; bytes].into(),
        ..Default::default()
    }
}

fn all_keys() -> pb::RangeRequest {
    let (key, range_end) = ("\0".into(), "\0".into());
    pb::RangeRequest { key, range_end, serializable: true, ..Default::default() }
}

async fn a_grpc_proxy_reports_its_health_and_metrics(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let extra = Port::claim();
    let flag = format!("--metrics-addr={}", extra.url());
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster), &flag]).await;
    proxy.client().put(put("a", 1)).await.unwrap();
    proxy.client().put(put("", 1)).await.unwrap_err();
    let get = async |port: &Port, path: &str| {
        fetch(WebRequest::get(&port.address(), path)).await.unwrap()
    };
    for port in [&proxy.port, &extra] {
        for path in ["/health", "/proxy/health"] {
            assert!(get(port, path).await.body.contains(r#""health":"true""#), "{path}");
        }
        assert!(get(port, "/metrics").await.body.contains("etcd_server_has_leader 1"));
        for code in ["OK", "InvalidArgument"] {
            let start =
                format!(r#"grpc_server_handled_total{{grpc_code="{code}",grpc_method="Put""#);
            eventually("the call is counted", async || {
                let page = get(port, "/proxy/metrics").await.body;
                page.lines()
                    .any(|line| line.starts_with(&start) && line.ends_with(" 1"))
                    .then_some(())
            })
            .await;
        }
    }
    assert_eq!(get(&extra, "/v2/keys").await.status, 404);
    cluster.members[0].kill();
    assert_eq!(get(&extra, "/proxy/health").await.status, 503);
    assert_eq!(get(&extra, "/proxy/metrics").await.status, 200);
}

async fn a_grpc_proxy_limits_message_sizes(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let limits = ["--max-send-bytes=1000", "--max-recv-bytes=1500"];
    let words =
        ["grpc-proxy", "start", &endpoints(&cluster), limits[0], limits[1], "--namespace=/n/"];
    let proxy = Proxy::start(&server, &words).await;
    let client = proxy.client();
    client.put(put("a", 900)).await.unwrap();
    let refused = client.put(put("b", 1000)).await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
    assert_eq!(refused.message(), "trying to send message larger than max (1009 vs. 1000)");
    assert_eq!(client.range(all_keys()).await.unwrap().kvs.len(), 1);
    client.put(put("b", 900)).await.unwrap();
    let refused = client.range(pb::RangeRequest { serializable: false, ..all_keys() }).await;
    let refused = refused.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
    assert!(refused.message().contains("received message larger than max"), "{refused}");
}

async fn a_grpc_proxy_follows_the_member_list_and_finds_the_leader(server: Server) {
    let cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let first = format!("--endpoints={}", cluster.members[1].client_address());
    let words = ["grpc-proxy", "start", &first, "--endpoints-auto-sync-interval=100ms"];
    let proxy = Proxy::start(&server, &words).await;
    let client = proxy.client();
    let mut answered = std::collections::BTreeSet::new();
    eventually("all members answer", async || {
        answered.insert(client.status(pb::Empty {}).await.ok()?.header?.member_id);
        (answered.len() == 3).then_some(())
    })
    .await;
    // A transfer to the leader itself changes nothing, but only the leader accepts it.
    let target_id = client.status(pb::Empty {}).await.unwrap().leader;
    for _ in 0..3 {
        client.move_leader(pb::MoveLeaderRequest { target_id }).await.unwrap();
    }
}

async fn concurrent_large_serializable_reads_all_arrive(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    for key in ["/n/a", "/n/b", "/n/c"] {
        cluster.client().put(put(key, 1 << 20)).await.unwrap();
    }
    for flag in ["--debug=false", "--namespace=/n/", "--experimental-serializable-ordering"] {
        let proxy =
            Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster), flag]).await;
        let client = proxy.client();
        for read in futures::future::join_all((0..4).map(|_| client.range(all_keys()))).await {
            let sizes = Vec::from_iter(read.unwrap().kvs.iter().map(|kv| kv.value.len()));
            assert_eq!(sizes, [1 << 20; 3], "{flag}");
        }
    }
}
