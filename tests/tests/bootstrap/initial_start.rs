//! Bootstrap of a new cluster.

use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, eventually};

use crate::bootstrap::disks::put;

pub fn add(suite: &mut Suite) {
    suite.on_ours("bootstrap_waits_for_the_last_initial_member", None, in_any_order);
    suite.on_ours("with_etcds_policy_a_quorum_bootstraps_and_the_third_follows", None, by_majority);
    suite.on_ours("member_waiting_to_bootstrap_stops_cleanly", None, stopped);
    suite.on_ours("member_with_a_different_initial_cluster_is_reported", None, another_list);
}

async fn in_any_order(server: Server) {
    for last in 0..3 {
        let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
        let name = cluster.members[last].name().to_owned();
        for member in cluster.members.iter_mut().filter(|member| member.name() != name) {
            member.start();
        }
        let first = (last + 1) % 3;
        eventually("the first members log that they wait for the last", async || {
            cluster.members[first].log().contains(&format!("{name} at ")).then_some(())
        })
        .await;
        cluster.members[last].start();
        cluster.all_ready().await;
    }
}

async fn by_majority(server: Server) {
    let shape = ClusterConfig::of(3).flag("--bootstrap-policy=majority");
    let mut cluster = Cluster::prepare(&server, shape);
    cluster.members[0].start();
    cluster.members[1].start();
    cluster.all_ready().await;
    cluster.client().put(put("a")).await.unwrap();
    // The last member uses the default policy. The cluster already lists it, so it can start.
    cluster.members[2].flags_mut().extra.clear();
    cluster.members[2].start();
    cluster.members[2].ready().await;
}

async fn another_list(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    cluster.set_initial_cluster(2, &[0, 2]);
    for member in &mut cluster.members {
        member.start();
    }
    let url = cluster.members[2].peer_url();
    eventually("the other members log the mismatch", async || {
        let log = cluster.members[0].log();
        log.contains(&format!("m3 at {url} is configured for another cluster")).then_some(())
    })
    .await;
    // Restarted with the same flags as the others, the member bootstraps with them.
    cluster.members[2].kill();
    cluster.set_initial_cluster(2, &[0, 1, 2]);
    cluster.members[2].start();
    for member in &mut cluster.members {
        member.ready_within(Duration::from_secs(60)).await;
    }
}

async fn stopped(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let member = &mut cluster.members[0];
    member.start();
    eventually("the member waits for the other initial members", async || {
        member.log().contains("waiting for all initial members").then_some(())
    })
    .await;
    member.terminate();
    let ended = member.exits_within(Duration::from_secs(30)).await;
    let log = member.log();
    assert!(ended.success() && !log.contains("panicked"), "{ended} {log}");
}
