//! `--discovery-endpoints`: a token in the v3 keys of another cluster.

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, pb};

use crate::discovery::service::{start, strangers};

pub fn add(suite: &mut Suite) {
    cases!(suite.on_each(), members_bootstrap_through_v3_discovery);
}

/// `holder` is the server that stores the discovery keys. The bootstrapping members are always Quorate.
async fn members_bootstrap_through_v3_discovery(holder: Server) {
    let service = Cluster::start(&holder, ClusterConfig::of(1)).await;
    let key = "/_etcd/registry/t/_config/size";
    let size = pb::PutRequest { key: key.into(), value: "3".into(), ..Default::default() };
    service.client().put(size).await.unwrap();
    let ours = Server::ours().unwrap();
    let flags = [
        format!("--discovery-endpoints={}", service.members[0].client_url()),
        "--discovery-token=t".to_owned(),
    ];
    let mut cluster = strangers(&ours, 3, &flags);
    start(&mut cluster);
    cluster.all_ready().await;
    let list = cluster.client().member_list(pb::MemberListRequest { linearizable: true }).await;
    assert_eq!(list.unwrap().members.len(), 3);
}
