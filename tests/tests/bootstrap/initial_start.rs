//! Bootstrap of a new cluster.

use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually};

use crate::bootstrap::disks::put;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        bootstrap_waits_for_the_last_initial_member,
        with_etcds_policy_a_quorum_bootstraps_and_the_third_follows,
        member_waiting_to_bootstrap_stops_cleanly,
        member_with_a_different_initial_cluster_is_reported
    );
}

async fn bootstrap_waits_for_the_last_initial_member(server: Server) {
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

async fn with_etcds_policy_a_quorum_bootstraps_and_the_third_follows(server: Server) {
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

async fn member_with_a_different_initial_cluster_is_reported(server: Server) {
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

async fn member_waiting_to_bootstrap_stops_cleanly(server: Server) {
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
