//! What clients get from a read replica. The simulator has its faults.

use http::Method;
use quorate_tests::{Cluster, ClusterConfig, Server, WebRequest, fetch, pb, v2};
use tonic::Code;

use super::snapshot::put;
use crate::proxies::identity::enable_auth;

fn get(key: &'static str, revision: i64) -> pb::RangeRequest {
    pb::RangeRequest { key: key.into(), revision, ..Default::default() }
}

pub async fn replica_serves_grpc_json_and_v2(ours: Server) {
    let mut cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let index = cluster.add_replica(&[]).await;
    let (voter, replica) = (&cluster.members[0], &cluster.members[index]);
    let client = replica.client();

    let lease = client.lease_grant(pb::LeaseGrantRequest { ttl: 100, id: 0 }).await.unwrap().id;
    let mut renewing = client.keep_alive().await.unwrap();
    renewing.send(pb::LeaseIdRequest { id: lease }).await;
    assert_eq!(renewing.expect().await.ttl, 100);
    put(&client, "a", "1", lease).await;
    assert_eq!(voter.client().range(get("a", 0)).await.unwrap().kvs[0].lease, lease);

    let lock = format!(r#"{{"name":"bA==","lease":{lease}}}"#);
    for (path, body, expected) in [
        ("/v3/kv/put", r#"{"key":"Yg==","value":"Mg=="}"#, r#""revision":"3""#),
        ("/v3/kv/range", r#"{"key":"Yg=="}"#, r#""value":"Mg==""#),
        ("/v3/lock/lock", &lock, r#""key":"#),
        ("/v3/cluster/member/list", "{}", r#""isLearner":true"#),
    ] {
        let request = WebRequest::get(&replica.client_address(), path).method(Method::POST);
        let page = fetch(WebRequest { body: body.to_owned().into(), ..request }).await.unwrap();
        assert!(page.status.is_success() && page.body.contains(expected), "{path}: {}", page.body);
    }
    for path in ["/readyz", "/health"] {
        let page = fetch(WebRequest::get(&replica.client_address(), path)).await.unwrap();
        assert!(page.status.is_success(), "{path}: {}", page.body);
    }

    v2::write(replica, "PUT keys/a?value=1").await;
    v2::write(voter, "PUT keys/b?value=2").await;
    let keys = v2::keys(replica, "/", &["value"]).await;
    assert!(keys.contains(&r#""/b" "2""#.to_owned()), "{keys:?}");
    assert_eq!(keys, v2::keys(voter, "/", &["value"]).await);
    v2::protect(replica).await;
    assert!(v2::is_protected(replica).await && v2::is_protected(voter).await);
}

pub async fn lagging_replica_takes_no_anonymous_change_once_authentication_is_on(ours: Server) {
    for is_v2 in [false, true] {
        let mut cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
        let index = cluster.add_replica(&[]).await;
        let (voter, replica) = (&cluster.members[0], &cluster.members[index]);
        let (writer, anonymous) = (voter.client(), replica.client());
        let first = put(&anonymous, "a", "1", 0).await;

        replica.pause();
        for _ in 0..20 {
            put(&writer, "a", vec![b'v'; 1_000_000], 0).await;
        }
        if is_v2 {
            v2::protect(voter).await;
        } else {
            enable_auth(&voter.client_address()).await;
        }
        replica.resume();

        let add =
            pb::MemberAddRequest { peer_urls: vec!["http://127.0.0.1:1".into()], is_learner: true };
        let compact = pb::CompactionRequest { revision: first, physical: false };
        let (added, compacted) =
            tokio::join!(anonymous.member_add(add), anonymous.compact(compact));
        let refusal = if is_v2 { Code::PermissionDenied } else { Code::InvalidArgument };
        assert_eq!(added.unwrap_err().code(), refusal);
        // v2 authentication does not protect v3 keys.
        assert_eq!(compacted.err().map(|it| it.code()), (!is_v2).then_some(refusal));
    }
}

pub async fn full_replica_costs_the_voters_no_history_and_no_write(ours: Server) {
    let mut cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    let index = cluster.add_replica(&["--quota-backend-bytes=100000"]).await;
    let (voter, replica) = (cluster.client(), cluster.members[index].client());
    let first = put(&voter, "a", "1", 0).await;
    for _ in 0..20 {
        put(&voter, "a", vec![b'v'; 10_000], 0).await;
    }
    assert_eq!(replica.range(get("a", 0)).await.unwrap().kvs[0].version, 21);

    let request = pb::PutRequest { key: "b".into(), ..Default::default() };
    assert_eq!(replica.put(request).await.unwrap_err().code(), Code::ResourceExhausted);
    put(&voter, "b", "2", 0).await;
    assert_eq!(voter.range(get("a", first)).await.unwrap().kvs[0].value, "1");
}
