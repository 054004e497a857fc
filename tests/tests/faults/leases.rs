//! Lease deadlines across elections and restarts.

use std::time::{Duration, Instant};

use quorate_tests::{Cluster, ClusterConfig, Server, eventually_within, pb};

const WITHIN: Duration = Duration::from_secs(60);
const LEASE: i64 = 7;
const TTL_S: i64 = 3600;
const ATTEMPTS_MAX: usize = 4;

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

async fn term(cluster: &Cluster) -> u64 {
    let client = cluster.client();
    let ask = async || client.status(Default::default()).await.ok();
    eventually_within(WITHIN, "the raft term", ask).await.raft_term
}

/// Expects the lease to keep its deadline across `fail`, which returns the remaining TTL under the next leader.
///
/// A leader that is deposed before its first checkpoint discards all checkpoints (docs/leases.md), and on a busy
/// machine that can happen in any failover. So a failover that took several terms is repeated.
async fn expect_deadline_kept(
    cluster: &mut Cluster,
    granted: Instant,
    fail: impl AsyncFn(&mut Cluster) -> i64,
) {
    for attempt in 1.. {
        let first_term = term(cluster).await;
        let before_s = checkpointed(cluster).await;
        let after_s = fail(cluster).await;
        assert!(after_s >= earliest_s(granted), "{before_s}, then {after_s}");
        if after_s <= before_s + 1 {
            return;
        }
        let terms = term(cluster).await - first_term;
        assert!(
            terms > 1 && attempt < ATTEMPTS_MAX,
            "{before_s}, then {after_s} after {terms} terms"
        );
    }
}

fn earliest_s(since: Instant) -> i64 {
    TTL_S - since.elapsed().as_secs() as i64 - 1
}

pub async fn remaining_ttl_survives(server: Server) {
    let shape = ClusterConfig::of(3).flag("--lease-checkpoint-interval=1s");
    let mut cluster = Cluster::start(&server, shape).await;
    let granted = Instant::now();
    cluster.client().lease_grant(pb::LeaseGrantRequest { ttl: TTL_S, id: LEASE }).await.unwrap();

    expect_deadline_kept(&mut cluster, granted, async |cluster| {
        let leader = cluster.leader().await;
        cluster.members[leader].kill();
        let after_s = remaining_s(cluster, (leader + 1) % 3).await;
        cluster.members[leader].start();
        cluster.all_ready().await;
        after_s
    })
    .await;

    expect_deadline_kept(&mut cluster, granted, async |cluster| {
        kill_and_restart_all(cluster).await;
        remaining_s(cluster, 0).await
    })
    .await;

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
