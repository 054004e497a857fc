//! Lease deadlines across elections and restarts.

use std::time::{Duration, Instant};

use quorate_tests::{Cluster, ClusterConfig, Server, eventually_within, pb};

const WITHIN: Duration = Duration::from_secs(60);
const LEASE: i64 = 7;
const TTL_S: i64 = 3600;

async fn remaining_s(cluster: &Cluster, member: usize) -> i64 {
    let client = cluster.members[member].client();
    let request = || pb::LeaseTimeToLiveRequest { id: LEASE, keys: false };
    let ask = async || client.lease_time_to_live(request()).await.ok();
    eventually_within(WITHIN, "the remaining TTL", ask).await.ttl
}

/// Waits until the leader has written enough entries for an idle lease to have its checkpoint, and the lease has
/// aged enough to tell a checkpoint from a whole TTL.
async fn checkpointed(cluster: &Cluster) -> i64 {
    let client = cluster.client();
    let index = async || client.status(Default::default()).await.ok().map(|it| it.raft_index);
    let first = eventually_within(WITHIN, "the raft index", index).await;
    eventually_within(WITHIN, "a checkpoint", async || {
        let remaining_s = remaining_s(cluster, 0).await;
        (index().await? >= first + 4 && remaining_s <= TTL_S - 4).then_some(remaining_s)
    })
    .await
}

async fn kill_and_restart_all(cluster: &mut Cluster) {
    cluster.members.iter_mut().for_each(|member| member.kill());
    cluster.members.iter_mut().for_each(|member| member.start());
    cluster.all_ready().await;
}

pub async fn a_lease_keeps_its_deadline_across_elections_and_restarts(server: Server) {
    let shape = ClusterConfig::of(3).flag("--lease-checkpoint-interval=1s");
    let mut cluster = Cluster::start(&server, shape).await;
    let granted = Instant::now();
    cluster.client().lease_grant(pb::LeaseGrantRequest { ttl: TTL_S, id: LEASE }).await.unwrap();
    let earliest_s = |since: Instant| TTL_S - since.elapsed().as_secs() as i64 - 1;

    let before_s = checkpointed(&cluster).await;
    let leader = cluster.leader().await;
    cluster.members[leader].kill();
    let after_s = remaining_s(&cluster, (leader + 1) % 3).await;
    assert!((earliest_s(granted)..=before_s + 1).contains(&after_s), "{before_s}, then {after_s}");
    cluster.members[leader].start();
    cluster.all_ready().await;

    let before_s = checkpointed(&cluster).await;
    kill_and_restart_all(&mut cluster).await;
    let after_s = remaining_s(&cluster, 0).await;
    assert!((earliest_s(granted)..=before_s + 1).contains(&after_s), "{before_s}, then {after_s}");

    // A renewal outlives the leader that acknowledged it.
    checkpointed(&cluster).await;
    let renewed = Instant::now();
    let mut stream = cluster.client().keep_alive().await.unwrap();
    stream.send(pb::LeaseIdRequest { id: LEASE }).await;
    assert_eq!(stream.expect().await.ttl, TTL_S);
    kill_and_restart_all(&mut cluster).await;
    let after_s = remaining_s(&cluster, 0).await;
    assert!(after_s >= earliest_s(renewed), "{after_s}");
}
