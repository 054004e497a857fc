//! Leaders that are killed, paused or terminated.

use std::time::{Duration, Instant};

use quorate_tests::{Cluster, ClusterConfig, Server, eventually_within, pb};

use crate::faults::load::{Load, check_consistency};

const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

fn put(key: &str) -> pb::PutRequest {
    pb::PutRequest { key: key.to_owned().into(), value: "1".into(), ..Default::default() }
}

pub async fn a_killed_leader_is_replaced(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let load = Load::start(&cluster, 2);
    load.more_acknowledged(50, RESUME_TIMEOUT).await;
    let leader = cluster.leader().await;
    cluster.members[leader].kill();
    load.more_acknowledged(50, RESUME_TIMEOUT).await;
    assert_ne!(cluster.leader().await, leader);
    cluster.members[leader].start();
    cluster.members[leader].ready().await;
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}

pub async fn a_paused_leader_is_replaced_and_steps_down(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let leader = cluster.leader().await;
    let load = Load::start(&cluster, 2);
    for _ in 0..2 {
        load.more_acknowledged(50, RESUME_TIMEOUT).await;
        cluster.members[leader].pause();
        load.more_acknowledged(50, RESUME_TIMEOUT).await;
        // The resumed member still believes that it is leader. Its reads must not be stale (etcd issue 20418).
        cluster.members[leader].resume();
        cluster.members[leader].ready().await;
    }
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}

pub async fn terminated_leader_transfers_leadership_at_once(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    // An election among the others would take forty seconds: only a transfer can be quicker.
    cluster.prefer_first_as_leader(Duration::from_secs(40));
    for member in &mut cluster.members {
        member.start();
    }
    for member in &mut cluster.members {
        member.ready_within(Duration::from_secs(60)).await;
    }
    let leader = cluster.leader().await;
    let other = cluster.members[(leader + 1) % 3].client();
    other.put(put("before")).await.unwrap();
    let other = other.with_timeout(Duration::from_secs(1));
    let asked = Instant::now();
    cluster.members[leader].terminate();
    let status = cluster.members[leader].exits_within(Duration::from_secs(15)).await;
    assert!(status.success(), "expected a clean exit: {status}");
    eventually_within(RESUME_TIMEOUT, "writes go on", async || other.put(put("after")).await.ok())
        .await;
    assert!(asked.elapsed() < Duration::from_secs(30), "that was an election, not a transfer");
    assert_ne!(cluster.leader().await, leader);
}

/// Whether this is the error for a write that never reached any raft log. Kubernetes and etcd's clients act on the
/// code.
fn never_proposed(status: &tonic::Status) -> bool {
    (status.code(), status.message())
        == (tonic::Code::DeadlineExceeded, "context deadline exceeded")
}

pub async fn without_a_quorum_nothing_is_acknowledged(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let survivor = cluster.members[0].client();
    survivor.put(put("a")).await.unwrap();
    let lease = pb::LeaseIdRequest { id: 5 };
    survivor.lease_grant(pb::LeaseGrantRequest { ttl: 600, id: lease.id }).await.unwrap();
    cluster.members[1].kill();
    cluster.members[2].kill();
    // Both requests must fail within the server's request timeout of about seven seconds. Whether the first one reached
    // a raft log depends on whether the survivor was the leader.
    let status = survivor.put(put("b")).await.unwrap_err();
    let unknown = status.message().starts_with("etcdserver: request timed out");
    assert!(status.code() == tonic::Code::Unavailable && unknown || never_proposed(&status));
    let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
    // By now there is no leader.
    let late = put("b");
    let (read_through, written) = tokio::join!(survivor.range(read.clone()), survivor.put(late));
    read_through.unwrap_err();
    assert!(never_proposed(&written.unwrap_err()));
    let local = pb::RangeRequest { serializable: true, ..read };
    assert_eq!(
        survivor.range(local).await.unwrap().count,
        1,
        "a serializable read needs no quorum"
    );
    let known = survivor.lease_leases(pb::Empty {}).await.unwrap().leases;
    assert_eq!(known.len(), 1, "listing leases needs no quorum");
    // Renewals must fail: the other members may have elected a leader that expires the lease. Regression: a partitioned
    // leader kept renewing a lease, and two clients held the same lock.
    let mut renewals = survivor.keep_alive().await.unwrap();
    renewals.send(lease).await;
    let refused = renewals.next().await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: no leader");
    for member in &mut cluster.members[1..] {
        member.start();
    }
    cluster.all_ready().await;
    survivor.put(put("c")).await.unwrap();
}

pub async fn five_members_survive_the_loss_of_two(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(5)).await;
    let load = Load::start(&cluster, 2);
    load.more_acknowledged(50, RESUME_TIMEOUT).await;
    let leader = cluster.leader().await;
    let other = (leader + 1) % cluster.members.len();
    cluster.members[leader].kill();
    cluster.members[other].kill();
    load.more_acknowledged(50, RESUME_TIMEOUT).await;
    cluster.members[leader].start();
    cluster.members[other].start();
    cluster.all_ready().await;
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}
