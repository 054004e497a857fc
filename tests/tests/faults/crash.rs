//! kill -9 of one member, of members in turn, and of all members.

use std::time::{Duration, Instant};

use quorate_tests::{Cluster, ClusterConfig, Server};
use rand::RngExt;

use crate::faults::load::{Load, check_consistency};

/// Length of a crash loop, unless the environment asks for more.
const LOOP_SECONDS: u64 = 20;
/// Deadline for the load to go on after a member was killed or came back.
const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

fn loop_length() -> Duration {
    let asked = std::env::var("QUORATE_FAULT_SECONDS").ok().and_then(|text| text.parse().ok());
    Duration::from_secs(asked.unwrap_or(LOOP_SECONDS))
}

pub async fn members_killed_in_a_loop_lose_nothing(server: Server) {
    // Small snapshots, so that the loop crosses log truncation, too.
    let shape = ClusterConfig::of(3).flag("--snapshot-count=500");
    let mut cluster = Cluster::start(&server, shape).await;
    let load = Load::start(&cluster, 2);
    let end = Instant::now() + loop_length();
    let mut rounds = 0;
    while Instant::now() < end {
        load.more_acknowledged(50, RESUME_TIMEOUT).await;
        let victim = rand::rng().random_range(0..3);
        cluster.members[victim].kill();
        // The other two members still have a quorum.
        load.more_acknowledged(20, RESUME_TIMEOUT).await;
        cluster.members[victim].start();
        cluster.members[victim].ready().await;
        rounds += 1;
    }
    let history = load.stop().await;
    assert!(rounds >= 2, "only {rounds} rounds");
    assert!(history.acknowledged() > 100);
    check_consistency(&cluster, &history).await;
}

pub async fn a_single_member_killed_under_load_loses_nothing(server: Server) {
    let mut cluster =
        Cluster::start(&server, ClusterConfig::of(1).flag("--snapshot-count=200")).await;
    let load = Load::start(&cluster, 4);
    for _ in 0..4 {
        load.more_acknowledged(100, RESUME_TIMEOUT).await;
        cluster.members[0].kill();
        cluster.members[0].start();
        cluster.members[0].ready().await;
    }
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}

pub async fn all_members_killed_at_once_come_back(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let load = Load::start(&cluster, 2);
    for _ in 0..2 {
        load.more_acknowledged(100, RESUME_TIMEOUT).await;
        for member in &mut cluster.members {
            member.kill();
        }
        for member in &mut cluster.members {
            member.start();
        }
        cluster.all_ready().await;
    }
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}
