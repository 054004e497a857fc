//! `--wal-dir`, and sockets inside the data directory.

use std::fs;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, pb};

use crate::observing::put;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        separate_wal_dir_is_used_and_cannot_be_swapped,
        sockets_may_be_in_a_new_data_directory
    );
}

/// Sockets are opened before the data directory is inspected or even exists.
async fn sockets_may_be_in_a_new_data_directory(server: Server) {
    let mut cluster = Cluster::prepare(&server, ClusterConfig::of(1));
    let member = &mut cluster.members[0];
    let (data, client) = (member.data_dir(), member.client_url());
    let socket = |name: &str| data.join(name).display().to_string();
    member.flags_mut().extra.extend([
        format!("--listen-client-urls={client},unix://{}", socket("client.sock")),
        format!("--admin-socket={}", socket("admin.sock")),
    ]);
    for _ in 0..2 {
        member.start();
        member.ready().await;
        assert!(data.join("client.sock").exists() && data.join("admin.sock").exists());
        member.kill();
    }
}

async fn separate_wal_dir_is_used_and_cannot_be_swapped(server: Server) {
    let disk = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
    let flag = format!("--wal-dir={}", disk.path().display());
    let mut cluster = Cluster::start(&server, ClusterConfig::of(1).flag(flag.clone())).await;
    put(&cluster, "a", "1").await;
    let logs: Vec<_> = fs::read_dir(disk.path()).unwrap().map(|entry| entry.unwrap()).collect();
    assert_eq!(logs.len(), 1, "{logs:?}");
    assert!(fs::read_dir(logs[0].path()).unwrap().count() > 0);

    // At this point the acknowledged write is only in the WAL.
    cluster.members[0].kill();
    cluster.members[0].start();
    cluster.members[0].ready().await;
    let request = pb::RangeRequest { key: "a".into(), ..Default::default() };
    let answer = cluster.client().range(request).await.unwrap();
    assert_eq!(&answer.kvs[0].value[..], b"1");

    cluster.members[0].kill();
    let other = tempfile::Builder::new().prefix("quorate-test-").tempdir().unwrap();
    let flags = &mut cluster.members[0].flags_mut().extra;
    flags.retain(|extra| *extra != flag);
    flags.push(format!("--wal-dir={}", other.path().display()));
    cluster.members[0].clear_log();
    cluster.members[0].start();
    let status = cluster.members[0].exits_within(Duration::from_secs(20)).await;
    assert!(!status.success());
    let log = cluster.members[0].log();
    assert!(log.contains("the raft log of this member is in"), "{log}");
    assert_eq!(fs::read_dir(other.path()).unwrap().count(), 0);
}
