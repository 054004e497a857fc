//! Edge cases of recovery: a cluster that still has a quorum, and a learner as survivor.

use std::fs;

use quorate_tests::{Cluster, ClusterConfig, Server, eventually_within, pb};

use crate::recover::program::{WAIT_TIMEOUT, lose, put, recover, values, writes};

pub async fn healthy_cluster_is_not_recovered(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    cluster.client().put(put("k/a", "1")).await.unwrap();
    let (went_well, text) = recover(&server, &cluster.members[0], &["--yes"]);
    assert!(!went_well && text.contains("is in use by another process"), "{text}");
    let endpoint = format!("--endpoints={}", cluster.members[0].client_address());
    cluster.members[0].terminate();
    cluster.members[0].exits_within(WAIT_TIMEOUT).await;
    let identity = fs::read(cluster.members[0].data_dir().join("member/identity")).unwrap();
    let (went_well, text) = recover(&server, &cluster.members[0], &["--yes", &endpoint]);
    assert!(went_well && text.contains("There is nothing to recover"), "{text}");
    assert_eq!(fs::read(cluster.members[0].data_dir().join("member/identity")).unwrap(), identity);

    fs::remove_dir_all(cluster.members[0].data_dir()).unwrap();
    let (went_well, text) = recover(&server, &cluster.members[0], &["--yes"]);
    assert!(!went_well && text.contains("holds no member data"), "{text}");
    assert!(!cluster.members[0].data_dir().exists());
}

pub async fn a_learner_may_be_the_survivor(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1)).await;
    let client = cluster.client();
    client.put(put("k/a", "1")).await.unwrap();
    let learner = cluster.joining_member("m2");
    let peer_urls = vec![cluster.members[learner].peer_url()];
    client.member_add(pb::MemberAddRequest { peer_urls, is_learner: true }).await.unwrap();
    cluster.set_initial_cluster(learner, &[0, learner]);
    cluster.members[learner].start();
    let own = cluster.members[learner].client();
    eventually_within(WAIT_TIMEOUT, "the learner has the log", async || {
        let (own, leader) =
            (own.status(pb::Empty {}).await.ok()?, client.status(pb::Empty {}).await.ok()?);
        (own.raft_applied_index >= leader.raft_index).then_some(())
    })
    .await;
    lose(&mut cluster, learner, false);
    lose(&mut cluster, 0, true);
    let (went_well, text) =
        recover(&server, &cluster.members[learner], &["--yes", "--bump-revision=0"]);
    assert!(went_well && text.contains("a learner"), "{text}");
    cluster.members[learner].start();
    cluster.members[learner].ready().await;
    assert_eq!(values(&own).await, ["1"]);
    // The only initial member has no peer to contact, so list the learner explicitly.
    cluster.set_initial_cluster(0, &[0, learner]);
    cluster.members[0].flags_mut().state = "existing";
    cluster.members[0].start();
    writes(&cluster.members[0], "back").await;
}
