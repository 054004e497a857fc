//! Limits move with a migration or a snapshot, also by way of etcd.

use quorate_tests::{Cluster, Kind, Server};

use crate::migrate::tool::{Run, ctl, restored, seeded, single, start};

/// The limits in the snapshot would refuse the replayed keys and the lease.
pub async fn limits_move_without_refusing_the_replay(server: Server) {
    let source = Cluster::start(&server, single()).await;
    ctl(&source, "limit set prefix /app/ --keys 1; limit set address 127.0.0.1 --leases 0").await;
    let (mut target, _) = seeded(&source, &server).await;
    ctl(&source, "limit set prefix /app/ --keys 3; limit remove address 127.0.0.1").await;
    ctl(&source, "lease grant 900; put /app/a 1; put /app/b 1; put /app/c 1").await;
    ctl(&source, "limit set prefix /app/ --keys 2").await;
    start(&mut target).await;
    // The second run finds the final limits on the target, and no marker.
    for _ in 0..2 {
        Run::migrate(&source, &target, "--finish").succeeds().await;
        assert_eq!(ctl(&target, "role list").await, ctl(&source, "role list").await);
    }
    assert_prefix_is_full(&target).await;
}

pub async fn limits_survive_a_restored_snapshot(server: Server) {
    let ours = Server::ours().unwrap();
    let first = Cluster::start(&ours, single()).await;
    ctl(&first, "limit set prefix /app/ --keys 1; limit set user app --watches 5; put /app/a 1")
        .await;
    if server.kind != Kind::Ours && server.at_least(3, 6) && !server.at_least(3, 7) {
        // etcd 3.6 refuses any snapshot of a later cluster version.
        ctl(&first, "downgrade enable 3.6").await;
    }
    let second = restored(&first, &server).await;
    assert_eq!(ctl(&second, "put other 1; get /app/a").await, "OK\n/app/a\n1\n");
    let third = restored(&second, &ours).await;
    assert_eq!(ctl(&third, "limit list").await, ctl(&first, "limit list").await);
    assert_prefix_is_full(&third).await;
}

async fn assert_prefix_is_full(cluster: &Cluster) {
    Run::ctl(cluster, "put /app/new 1").fails("limit exceeded").await;
    ctl(cluster, "limit remove prefix /app/; put /app/new 1").await;
}
