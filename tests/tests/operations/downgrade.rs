//! The Downgrade RPC: its responses, and its effect on the cluster version.

use quorate_tests::{Client, Cluster, ClusterConfig, Server, WebRequest, eventually, fetch, pb};
use tonic::Code;

const VALIDATE: i32 = 0;
const ENABLE: i32 = 1;
const CANCEL: i32 = 2;

async fn ask(client: &Client, action: i32, version: &str) -> Result<String, (Code, String)> {
    let request = pb::DowngradeRequest { action, version: version.to_owned() };
    match client.downgrade(request).await {
        Ok(answer) => {
            assert!(answer.header.is_some_and(|header| header.member_id != 0));
            Ok(answer.version)
        }
        Err(status) => Err((status.code(), status.message().to_owned())),
    }
}

fn refused(code: Code, text: &str) -> Result<String, (Code, String)> {
    Err((code, format!("etcdserver: {text}")))
}

/// The minor versions a server claims, and the one below.
fn versions(server: &Server) -> (String, String) {
    let minor = |minor| format!("{}.{minor}", server.version.major);
    (minor(server.version.minor), minor(server.version.minor - 1))
}

pub async fn downgrade_responses_match_etcd(server: Server) {
    let cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let client = cluster.client();
    let (own, below) = versions(&server);
    // Before 3.6 the response included a patch version.
    let own_told = if server.at_least(3, 6) { own.clone() } else { format!("{own}.0") };
    // etcd decides its cluster version some seconds after it has a leader.
    eventually("the cluster version", async || ask(&client, VALIDATE, &below).await.ok()).await;
    assert_eq!(ask(&client, VALIDATE, &below).await, Ok(own_told.clone()));
    let format = refused(Code::InvalidArgument, "wrong downgrade target version format");
    for text in ["", "3", "x", "3.x", "v3.6.0", "3.6.0.0", "3.6-rc"] {
        assert_eq!(ask(&client, VALIDATE, text).await, format, "{text}");
        assert_eq!(ask(&client, ENABLE, text).await, format, "{text}");
    }
    let invalid = refused(Code::InvalidArgument, "invalid downgrade target version");
    for text in [own.as_str(), "3.99.0", "3.2.0", "2.3.0"] {
        assert_eq!(ask(&client, VALIDATE, text).await, invalid, "{text}");
        assert_eq!(ask(&client, ENABLE, text).await, invalid, "{text}");
    }
    let none = if server.at_least(3, 6) {
        Ok(own_told.clone())
    } else {
        refused(Code::FailedPrecondition, "no inflight downgrade job")
    };
    assert_eq!(ask(&client, CANCEL, "").await, none);
    assert_eq!(ask(&client, VALIDATE, &format!("{below}.9")).await, Ok(own_told.clone()));

    if !server.at_least(3, 6) {
        // etcd 3.5 applies ENABLE but never responds: its implementation was incomplete.
        return;
    }
    assert_eq!(ask(&client, ENABLE, &below).await, Ok(own_told.clone()));
    assert!(ask(&client, CANCEL, "").await.is_ok());
    // The leader may have lowered the cluster version already; then it has to raise it again.
    eventually("cancelling answers as before", async || {
        (ask(&client, CANCEL, "").await == none).then_some(())
    })
    .await;
}

async fn cluster_version(cluster: &Cluster, member: usize) -> String {
    let page = fetch(WebRequest::get(&cluster.members[member].client_address(), "/version"))
        .await
        .unwrap();
    let version: serde_json::Value = serde_json::from_str(&page.body).unwrap();
    version["etcdcluster"].as_str().unwrap().to_owned()
}

async fn agreed(cluster: &Cluster, version: &str) {
    for member in 0..cluster.members.len() {
        eventually(&format!("cluster version {version}"), async || {
            (cluster_version(cluster, member).await == version).then_some(())
        })
        .await;
    }
}

pub async fn a_downgrade_lowers_the_cluster_version_and_back(server: Server) {
    let shape = ClusterConfig::of(3).flag("--downgrade-check-time=100ms");
    let mut cluster = Cluster::start(&server, shape).await;
    let (own, below) = versions(&server);
    let (own, below) = (format!("{own}.0"), format!("{below}.0"));
    agreed(&cluster, &own).await;
    ask(&cluster.client(), ENABLE, &below).await.unwrap();
    agreed(&cluster, &below).await;
    let in_process = refused(Code::FailedPrecondition, "cluster has a downgrade job in progress");
    // Only a target one minor version below the current cluster version passes validation.
    let next = format!("{}.{}", server.version.major, server.version.minor - 2);
    assert_eq!(ask(&cluster.client(), VALIDATE, &next).await, in_process);
    for client in cluster.clients() {
        let status = client.status(pb::Empty {}).await.unwrap();
        let info = status.downgrade_info.unwrap();
        assert_eq!((info.enabled, info.target_version.as_str()), (true, below.as_str()));
        assert_eq!(status.storage_version, below);
    }

    // The downgrade is replicated state: it survives a restart, and a new leader continues it.
    let leader = cluster.leader().await;
    cluster.members[leader].kill();
    cluster.members[leader].start();
    cluster.members[leader].ready().await;
    agreed(&cluster, &below).await;

    let client = cluster.members[leader].client();
    ask(&client, CANCEL, "").await.unwrap();
    agreed(&cluster, &own).await;
    let status = client.status(pb::Empty {}).await.unwrap();
    assert!(!status.downgrade_info.unwrap().enabled);
}
