//! The messages that a member logs when it refuses to start or exits.

use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, pb};

/// Deadline for a member to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        data_dir_of_another_member_is_rejected_naming_both,
        removed_member_exits_cleanly_and_logs_the_remedy,
        failed_start_logs_one_error_and_clean_stop_logs_none
    );
}

async fn data_dir_of_another_member_is_rejected_naming_both(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    for member in &mut cluster.members[..2] {
        member.terminate();
        member.exits_within(EXIT_TIMEOUT).await;
        member.clear_log();
    }
    let of_the_first = format!("--data-dir={}", cluster.members[0].data_dir().display());
    cluster.members[1].flags_mut().extra.push(of_the_first);
    cluster.members[1].start();
    let ended = cluster.members[1].exits_within(EXIT_TIMEOUT).await;
    let log = cluster.members[1].log();
    assert!(!ended.success(), "{log}");
    assert!(log.contains("belongs to member m1, but this member is named m2"), "{log}");
    // The data directory is unchanged.
    cluster.members[0].start();
    cluster.members[0].ready().await;
}

async fn removed_member_exits_cleanly_and_logs_the_remedy(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let gone = cluster.follower().await;
    let status = cluster.members[gone].client().status(pb::Empty {}).await.unwrap();
    let id = status.header.unwrap().member_id;
    let leader = cluster.leader().await;
    cluster.members[leader].client().member_remove(pb::MemberIdRequest { id }).await.unwrap();
    for start in ["the one it was removed in", "the next"] {
        let ended = cluster.members[gone].exits_within(EXIT_TIMEOUT).await;
        let log = cluster.members[gone].log();
        assert!(ended.success(), "{start}: {ended} {log}");
        assert_eq!(log.matches("has been removed from the cluster").count(), 1, "{start}: {log}");
        cluster.members[gone].clear_log();
        cluster.members[gone].start();
    }
}

async fn failed_start_logs_one_error_and_clean_stop_logs_none(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let taken = format!("--listen-peer-urls={}", cluster.members[0].peer_url());
    for member in &mut cluster.members[1..] {
        member.terminate();
        assert!(member.exits_within(EXIT_TIMEOUT).await.success());
        let log = member.log();
        assert!(!log.contains("\"level\":\"error\""), "{log}");
        member.clear_log();
    }
    cluster.members[1].flags_mut().extra.push(taken);
    cluster.members[1].start();
    assert!(!cluster.members[1].exits_within(EXIT_TIMEOUT).await.success());
    let log = cluster.members[1].log();
    assert_eq!(log.matches("cannot listen on").count(), 1, "{log}");
}
