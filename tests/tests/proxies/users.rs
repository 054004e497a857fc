//! Shared reads and watches of `grpc-proxy` never cross users, and a refused watch does not fall silent.

use http::Method;
use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, pb};
use tonic::transport::Endpoint;
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::proxies::identity::{enable_auth, log_in, request, succeeds};
use crate::proxies::proxy::{Proxy, endpoints};

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), users_behind_a_grpc_proxy_share_nothing);
    cases!(suite.on_ours(None), watch_ends_when_a_restart_invalidates_its_token);
}

/// A member with the users `root` and `bob`, who has no role; our proxy before it.
async fn start(server: &Server) -> (Cluster, Proxy, [Option<String>; 3]) {
    let cluster = Cluster::start(server, ClusterConfig::of(1).flag("--bcrypt-cost=4")).await;
    let member = cluster.members[0].client_address();
    let bob = r#"{"name":"bob","password":"pw"}"#;
    succeeds(request(&member, Method::POST, "/v3/auth/user/add", bob)).await;
    enable_auth(&member).await;
    let tokens = [Some(log_in(&member, "root").await), Some(log_in(&member, "bob").await), None];
    let words = ["grpc-proxy", "start", &endpoints(&cluster)];
    let proxy = Proxy::start(&Server::ours().unwrap(), &words).await;
    (cluster, proxy, tokens)
}

/// Sends one message with a token and closes the request stream.
async fn call<Q, P>(
    proxy: &Proxy,
    token: &Option<String>,
    path: &'static str,
    message: Q,
) -> Result<Streaming<P>, Status>
where
    Q: prost::Message + 'static,
    P: prost::Message + Default + 'static,
{
    let channel = Endpoint::from_shared(proxy.port.url()).unwrap().connect().await.unwrap();
    let mut grpc = tonic::client::Grpc::new(channel);
    grpc.ready().await.unwrap();
    let mut request = Request::new(message);
    if let Some(token) = token {
        request.metadata_mut().insert("token", token.parse().unwrap());
    }
    let response = grpc.server_streaming(request, path.parse().unwrap(), ProstCodec::default());
    Ok(response.await?.into_inner())
}

async fn next<P>(stream: &mut Streaming<P>) -> Result<P, Status> {
    let message = tokio::time::timeout(quorate_tests::MESSAGE_TIMEOUT, stream.message()).await;
    Ok(message.expect("not silent")?.expect("not ended"))
}

async fn watch(proxy: &Proxy, token: &Option<String>) -> Streaming<pb::WatchResponse> {
    let create = pb::WatchCreateRequest { key: "a".into(), ..Default::default() };
    let request = pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) };
    call(proxy, token, "/etcdserverpb.Watch/Watch", request).await.unwrap()
}

async fn users_behind_a_grpc_proxy_share_nothing(server: Server) {
    let (_cluster, proxy, tokens) = start(&server).await;
    let mut roots = watch(&proxy, &tokens[0]).await;
    assert!(!next(&mut roots).await.unwrap().canceled);
    for token in &tokens[1..] {
        let refused = next(&mut watch(&proxy, token).await).await.unwrap();
        assert!(refused.created && refused.canceled && refused.watch_id == -1, "{refused:?}");
        assert!(refused.cancel_reason.contains("etcdserver: "), "{refused:?}");
    }
    let put = request(&proxy.port.address(), Method::POST, "/v3/kv/put", r#"{"key":"YQ=="}"#);
    succeeds(put.header("authorization", tokens[0].as_ref().unwrap())).await;
    assert_eq!(next(&mut roots).await.unwrap().events.len(), 1);

    let read = async |token| {
        let range = pb::RangeRequest { key: "a".into(), serializable: true, ..Default::default() };
        let mut stream = call(&proxy, token, "/etcdserverpb.KV/Range", range).await?;
        next::<pb::RangeResponse>(&mut stream).await
    };
    let callers = || tokens.iter().cycle().take(30);
    let reads = futures::future::join_all(callers().map(&read)).await;
    for (token, read) in callers().zip(reads) {
        assert_eq!(read.is_ok(), *token == tokens[0], "{token:?}: {read:?}");
    }
}

async fn watch_ends_when_a_restart_invalidates_its_token(server: Server) {
    let (mut cluster, proxy, tokens) = start(&server).await;
    let mut roots = watch(&proxy, &tokens[0]).await;
    assert!(!next(&mut roots).await.unwrap().canceled);
    cluster.members[0].kill();
    cluster.members[0].start();
    let ended = next(&mut roots).await.unwrap_err();
    assert_eq!(ended.code(), Code::Unavailable, "{ended}");
    assert!(ended.message().contains("invalid auth token"), "{ended}");
}
