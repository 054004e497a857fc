//! `member/snap/db`, by which programs that launch etcd decide whether a member has data.

use std::fs;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Member, Server, Tmpfs};

use super::snapshot::{all, put, refusal, said, save, serves, tool_of, write};

const MARKER: &str = "member/snap/db";
/// Deadline for a member to exit.
const LIMIT: Duration = Duration::from_secs(60);

async fn stop(member: &mut Member) {
    member.terminate();
    assert!(member.exits_within(LIMIT).await.success());
}

/// Regression: after a plain restart, HyperShift's and k0s's rules replaced a healthy member.
pub async fn marker_for_launchers_follows_the_data(ours: Server) {
    let mut cluster = Cluster::start(&ours, ClusterConfig::of(1)).await;
    put(&cluster.client(), "a", "1", 0).await;
    let backup = write(&cluster, "backup.db", &save(&cluster.client()).await);
    let restored = cluster.directory().join("restored");
    let member = &mut cluster.members[0];
    let (data_dir, marker) = (member.data_dir(), member.data_dir().join(MARKER));
    assert!(marker.is_file());

    // Earlier releases leave no marker.
    stop(member).await;
    fs::remove_file(&marker).unwrap();
    member.start();
    serves(member).await;
    assert!(marker.is_file());
    assert_eq!(all(&member.client(), 0).await.count, 1);

    stop(member).await;
    let target = format!("--data-dir={}", restored.display());
    let copy = ["snapshot", "restore", marker.to_str().unwrap(), "--skip-hash-check", &target];
    let text = refusal(&ours.path, &copy).await;
    assert!(text.contains("holds no data") && !restored.join(MARKER).exists(), "{text}");
    said(&ours.path, &["snapshot", "restore", &backup, &target]).await;
    assert!(restored.join(MARKER).is_file() && restored.join("member/wal").is_dir());

    said(&ours.path, &["archive", "--data-dir", data_dir.to_str().unwrap()]).await;
    assert!(!data_dir.join("member").exists());
}

pub async fn marker_is_created_on_a_full_disk(ours: Server) {
    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let disk = Tmpfs::mount(&member.data_dir(), "size=45m").unwrap();
    member.start();
    member.ready().await;
    member.kill();
    let marker = member.data_dir().join(MARKER);
    fs::remove_file(&marker).unwrap();
    let ballast = disk.fill();
    member.start();
    serves(member).await;
    assert!(fs::metadata(&marker).unwrap().len() > 0, "etcd opens an empty file");

    member.kill();
    fs::remove_file(ballast).unwrap();
    member.start();
    member.ready().await;
    assert!(fs::read_to_string(&marker).unwrap().contains("not a backup"));
    member.kill();
}

/// etcd does not find our raft log in a `--wal-dir`, so only the marker keeps it from starting with an empty store.
pub async fn etcd_fails(ours: Server, reference: Server) {
    let logs = tempfile::tempdir().unwrap();
    let config = ClusterConfig::of(1).flag(format!("--wal-dir={}", logs.path().display()));
    let mut cluster = Cluster::start(&ours, config).await;
    put(&cluster.client(), "a", "1", 0).await;
    let marker = fs::read(cluster.members[0].data_dir().join(MARKER)).unwrap();
    let (tool, copy) = (tool_of(&reference), write(&cluster, "copy.db", &marker));
    let target = format!("--data-dir={}", cluster.directory().join("restored").display());
    refusal(&tool, &["snapshot", "status", &copy]).await;
    refusal(&tool, &["snapshot", "restore", &copy, "--skip-hash-check", &target]).await;

    let member = &mut cluster.members[0];
    stop(member).await;
    member.run_as(&reference);
    member.start();
    assert!(!member.exits_within(LIMIT).await.success());
    assert!(member.log().contains(MARKER), "{}", member.log());
    member.run_as(&ours);
    member.start();
    serves(member).await;
    assert_eq!(put(&member.client(), "b", "1", 0).await, 3);
}
