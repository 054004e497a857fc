//! `snapshot restore` after a recovery: of an archive, and of the data that the recovered cluster came from.

use std::fs;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use quorate_tests::{Cluster, ClusterConfig, Member, Process, Server, eventually, pb};

use crate::recover::program::{
    WAIT_TIMEOUT, add_admin_socket, keep_cluster_of, lose, put, recover, said, values, writes,
};

/// A member that was presumed lost has a newer write than the survivor, and archives it when it returns.
pub async fn archive_is_restored_with_the_writes_in_its_log(server: Server) {
    let mut cluster = Cluster::start(&server, self_healing(3)).await;
    cluster.members[0].client().put(put("k/a", "old")).await.unwrap();
    lose(&mut cluster, 0, false);
    writes(&cluster.members[1], "elected").await;
    cluster.members[1].client().put(put("k/b", "newer")).await.unwrap();
    lose(&mut cluster, 1, false);
    lose(&mut cluster, 2, true);
    let socket = add_admin_socket(&mut cluster, 0);
    recover_first(&server, &mut cluster).await;
    cluster.members[1].start();
    keep_cluster_of(&server, &cluster.members[0], &socket).await;
    cluster.members[1].ready_within(WAIT_TIMEOUT).await;
    assert_eq!(values(&cluster.members[1].client()).await, ["old"]);

    let mut reader = Cluster::prepare(&server, ClusterConfig::of(1));
    let archive = archive_of(&cluster.members[1]);
    restore_all(&server, &mut reader, &[archive.to_str().unwrap()]).await;
    assert_eq!(values(&reader.client()).await, ["old", "newer"]);
}

/// The second restore gets the cluster ID of the first, which the witness lists as superseded by then.
pub async fn same_snapshot_is_restored_again_after_a_recovery(server: Server) {
    let mut source = Cluster::start(&server, ClusterConfig::of(1)).await;
    source.client().put(put("k/a", "saved")).await.unwrap();
    source.members[0].terminate();
    source.members[0].exits_within(WAIT_TIMEOUT).await;
    let database = source.members[0].database();
    let saved = [database.to_str().unwrap(), "--skip-hash-check"];

    let witness = source.directory().join("witness");
    let shape = self_healing(3).flag(format!("--witness=file:{}", witness.display()));
    let mut cluster = Cluster::prepare(&server, shape);
    restore_all(&server, &mut cluster, &saved).await;
    let first = cluster_id(&cluster.members[0]).await;
    for member in 0..3 {
        lose(&mut cluster, member, member > 0);
    }
    recover_first(&server, &mut cluster).await;
    eventually("the witness lists the first cluster as superseded", async || {
        let marker = fs::read_to_string(&witness).ok()?;
        marker.contains(&format!(r#""superseded":["{first:x}"]"#)).then_some(())
    })
    .await;
    cluster.members[0].client().put(put("k/a", "changed")).await.unwrap();
    lose(&mut cluster, 0, true);

    restore_all(&server, &mut cluster, &saved).await;
    for member in &cluster.members {
        assert_eq!(values(&member.client()).await, ["saved"]);
        assert_ne!(cluster_id(member).await, first);
    }
}

/// Without a witness, the second restore has the cluster ID of the first.
pub async fn term_does_not_fall_in_a_repeated_restore(server: Server) {
    let mut source = Cluster::start(&server, ClusterConfig::of(1)).await;
    source.members[0].terminate();
    source.members[0].exits_within(WAIT_TIMEOUT).await;
    let database = source.members[0].database();
    let saved = [database.to_str().unwrap(), "--skip-hash-check"];

    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(3));
    restore_all(&server, &mut cluster, &saved).await;
    let leader = cluster.leader().await;
    lose(&mut cluster, leader, true);
    let others = [(leader + 1) % 3, (leader + 2) % 3];
    writes(&cluster.members[others[0]], "elected").await;
    let before = cluster.members[others[0]].client().status(pb::Empty {}).await.unwrap();
    for member in others {
        lose(&mut cluster, member, true);
    }
    eventually("the cluster has had less than one election per second", async || {
        (UNIX_EPOCH.elapsed().unwrap().as_secs() >= before.raft_term).then_some(())
    })
    .await;

    restore_all(&server, &mut cluster, &saved).await;
    writes(&cluster.members[0], "on").await;
    let now = cluster.members[0].client().status(pb::Empty {}).await.unwrap();
    assert!(now.raft_term > before.raft_term, "{before:?}, then {now:?}");
}

fn self_healing(members: usize) -> ClusterConfig {
    ClusterConfig::of(members).flag("--self-healing").flag("--agent-time-scale=0.1")
}

async fn recover_first(server: &Server, cluster: &mut Cluster) {
    let (went_well, text) = recover(server, &cluster.members[0], &["--yes"]);
    assert!(went_well, "{text}");
    cluster.members[0].start();
    cluster.members[0].ready_within(WAIT_TIMEOUT).await;
}

fn archive_of(member: &Member) -> PathBuf {
    let mut entries = fs::read_dir(member.data_dir()).unwrap().map(Result::unwrap);
    entries
        .find(|entry| entry.file_name().to_string_lossy().starts_with("member.old-"))
        .unwrap()
        .path()
}

/// Restores every member with the arguments `source`, and waits until all serve.
async fn restore_all(server: &Server, cluster: &mut Cluster, source: &[&str]) {
    for member in &mut cluster.members {
        let flags = member.flags_mut().clone();
        let mut command = Process::command(&server.path);
        command.args(["snapshot", "restore"]).args(source).arg("--data-dir").arg(member.data_dir());
        command.args([
            "--name",
            member.name(),
            "--initial-advertise-peer-urls",
            &member.peer_url(),
        ]);
        command.args(["--initial-cluster", &flags.initial_cluster]);
        let output = command.args(["--initial-cluster-token", &flags.token]).output().unwrap();
        assert!(output.status.success(), "{}", said(&output));
        member.start();
    }
    for member in &mut cluster.members {
        member.ready_within(WAIT_TIMEOUT).await;
    }
}

async fn cluster_id(member: &Member) -> u64 {
    member.client().status(pb::Empty {}).await.unwrap().header.unwrap().cluster_id
}
