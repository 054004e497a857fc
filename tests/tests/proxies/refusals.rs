//! `grpc-proxy start` in front of a learner, and of a member that loses the leader.

use std::time::Duration;

use http::uri::PathAndQuery;
use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually, pb};
use tokio_stream::StreamExt;
use tonic::client::Grpc;
use tonic::transport::Endpoint;
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        grpc_proxy_retries_what_a_learner_refuses,
        proxied_keep_alive_ends_with_the_leader
    );
}

async fn grpc_proxy_retries_what_a_learner_refuses(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let (voter, learner) = (cluster.client(), cluster.joining_member("m2"));
    let peer_urls = vec![cluster.members[learner].peer_url()];
    let add = pb::MemberAddRequest { peer_urls, is_learner: true };
    eventually("a learner can be added", async || voter.member_add(add.clone()).await.ok()).await;
    cluster.set_initial_cluster(learner, &[0, learner]);
    cluster.members[learner].start();
    let direct = cluster.members[learner].client();
    let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
    eventually("the learner refuses a linearizable read", async || {
        let refusal = direct.range(read.clone()).await.err()?;
        refusal.message().ends_with("for learner").then_some(())
    })
    .await;
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &endpoints(&cluster)]).await;
    let client = proxy.client();
    for _ in 0..4 {
        let value = vec![7; 100 << 10].into();
        client.put(pb::PutRequest { key: "a".into(), value, ..Default::default() }).await.unwrap();
        assert_eq!(client.range(read.clone()).await.unwrap().count, 1);
        let mut renewing = client.keep_alive().await.unwrap();
        for id in [1, 2] {
            renewing.send(pb::LeaseIdRequest { id }).await;
            assert_eq!(renewing.expect().await.id, id);
        }
    }
}

async fn proxied_keep_alive_ends_with_the_leader(server: Server) {
    let mut cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let survivor = format!("--endpoints={}", cluster.members[0].client_address());
    let proxy = Proxy::start(&server, &["grpc-proxy", "start", &survivor]).await;
    let mut renewals = keep_alive(&proxy).await.unwrap();
    assert!(renewals.message().await.unwrap().is_some());
    cluster.members[1].kill();
    cluster.members[2].kill();
    let ending = tokio::time::timeout(Duration::from_secs(60), renewals.message());
    let ended = ending.await.expect("the stream ends").unwrap_err();
    let refused = keep_alive(&proxy).await.unwrap_err();
    for status in [ended, refused] {
        assert_eq!((status.code(), status.message()), (Code::Unavailable, "etcdserver: no leader"));
    }
}

/// Opens a stream that requires a leader, sends one renewal and stays open.
async fn keep_alive(proxy: &Proxy) -> Result<Streaming<pb::LeaseKeepAliveResponse>, Status> {
    let mut grpc = Grpc::new(Endpoint::from_shared(proxy.port.url()).unwrap().connect_lazy());
    grpc.ready().await.unwrap();
    let renewals = tokio_stream::once(pb::LeaseIdRequest { id: 1 }).chain(tokio_stream::pending());
    let mut request = Request::new(renewals);
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    let path = PathAndQuery::from_static("/etcdserverpb.Lease/LeaseKeepAlive");
    let codec = ProstCodec::<pb::LeaseIdRequest, pb::LeaseKeepAliveResponse>::default();
    grpc.streaming(request, path, codec).await.map(tonic::Response::into_inner)
}
