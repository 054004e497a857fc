//! Backups through a member whose disk is full.

use quorate_tests::{Cluster, ClusterConfig, Server, Tmpfs};

use super::fixture::{Fixture, until};

/// Regression: the member refused the snapshot for lack of disk space, and the backup's reads because it is sick.
pub async fn a_member_with_a_full_disk_gives_a_snapshot_and_a_backup(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    let disk = Tmpfs::mount(&cluster.members[1].data_dir(), "size=45m").unwrap();
    cluster.members.iter_mut().for_each(|member| member.start());
    cluster.all_ready().await;
    let fixture = Fixture::of(cluster);
    disk.fill();
    // Random letters, so that compression leaves most of them.
    let value: String = (0..50_000).map(|_| rand::random_range('a'..='z')).collect();
    until("the member sheds its clients", || {
        // The write may meet a leadership transfer.
        fixture.command(0, &format!("put a {value}")).output().unwrap();
        fixture.cluster.members[1].log().contains("sending clients to the other members")
    })
    .await;
    until("a write", || fixture.command(0, "put b 1").output().unwrap().status.success()).await;

    for line in ["snapshot save sick.db", "backup create --to STORE --command-timeout=5s"] {
        let output = fixture.command(1, line).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    }
    fixture.run("snapshot status sick.db");
    fixture.assert_restorable().await;
}
