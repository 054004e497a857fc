//! Starts on the directories that etcd's own `snapshot restore` made for a cluster of three.

use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, eventually};

use super::contents::names;
use super::snapshot::{all, put, refusal, said, save, serves, tool_of, write};

/// Deadline for a member to exit when it refuses to start.
const LIMIT: Duration = Duration::from_secs(20);

/// Restores `file` as the member `name` into the data directory of the member at index `at`. The token is not the one
/// that the members start with.
async fn restore(reference: &Server, cluster: &mut Cluster, at: usize, name: &str, file: &str) {
    let own = cluster.members.iter().find(|member| member.name() == name).unwrap().peer_url();
    let member = &mut cluster.members[at];
    let flags = [
        format!("--name={name}"),
        format!("--data-dir={}", member.data_dir().display()),
        format!("--initial-cluster={}", member.flags_mut().initial_cluster),
        format!("--initial-advertise-peer-urls={own}"),
    ];
    let mut args = vec!["snapshot", "restore", file];
    args.extend(flags.iter().map(String::as_str));
    said(&tool_of(reference), &args).await;
}

pub async fn three(ours: Server, reference: Server) {
    let etcd = Cluster::start(&reference, ClusterConfig::of(1)).await;
    put(&etcd.client(), "stock", "1", 0).await;
    let older = write(&etcd, "older.db", &save(&etcd.client()).await);
    let revision = put(&etcd.client(), "stock", "2", 0).await;
    let file = write(&etcd, "newer.db", &save(&etcd.client()).await);

    let mut cluster = Cluster::prepare(&ours, ClusterConfig::of(3));
    restore(&reference, &mut cluster, 0, "m1", &file).await;
    restore(&reference, &mut cluster, 1, "m2", &file).await;
    cluster.members[1].flags_mut().state = "existing";
    cluster.members[0].start();
    cluster.members[1].start();
    serves(&mut cluster.members[0]).await;
    serves(&mut cluster.members[1]).await;

    // The directory of another member is refused before it is converted, by the start and by the check.
    let data_dir = cluster.members[2].data_dir();
    restore(&reference, &mut cluster, 2, "m1", &file).await;
    let check = ["check", "--name=m3", "--data-dir", data_dir.to_str().unwrap()];
    let text = refusal(&ours.path, &check).await;
    assert!(text.contains("belongs to member m1"), "{text}");
    cluster.members[2].start();
    assert!(!cluster.members[2].exits_within(LIMIT).await.success());
    assert!(cluster.members[2].log().contains("belongs to member m1"));
    assert_eq!(names(&data_dir), ["member"]);

    // A member restored from another snapshot stays out.
    std::fs::remove_dir_all(&data_dir).unwrap();
    restore(&reference, &mut cluster, 2, "m3", &older).await;
    cluster.members[2].start();
    eventually("the other members reject the third", async || {
        cluster.members[2].log().contains("cluster ID mismatch").then_some(())
    })
    .await;
    cluster.members[2].kill();

    std::fs::remove_dir_all(&data_dir).unwrap();
    restore(&reference, &mut cluster, 2, "m3", &file).await;
    cluster.members[2].start();
    serves(&mut cluster.members[2]).await;
    let expected = all(&etcd.client(), 0).await.kvs;
    for client in cluster.clients() {
        assert!(all(&client, 0).await.kvs == expected);
    }
    assert_eq!(put(&cluster.client(), "next", "1", 0).await, revision + 1);
}
