//! Members fail while another member is joining.

use std::time::Duration;

use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually, eventually_within, pb};

use crate::faults::membership::{id_of, join, put};

/// Deadline for writes to resume, which may take an election.
const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

async fn writes(cluster: &Cluster, through: &[usize]) {
    for member in through {
        let client = cluster.members[*member].client();
        let text = format!("{} writes", cluster.members[*member].name());
        eventually_within(RESUME_TIMEOUT, &text, async || client.put(put("a", "1")).await.ok())
            .await;
    }
}

async fn has_vote(client: &Client, id: u64) {
    eventually_within(RESUME_TIMEOUT, "the new member is a voter", async || {
        let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.ok()?;
        let member = listed.members.into_iter().find(|member| member.id == id)?;
        (!member.name.is_empty() && !member.is_learner).then_some(())
    })
    .await;
}

/// Regression: a joining member could not vote before it had caught up, and with one of the two other members dead it
/// could not be promoted. Writes stopped although two of three members were alive.
pub async fn two_of_three_accept_writes_when_one_dies_before_the_third_starts(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(2)).await;
    let leader = cluster.leader().await;
    let joining_member = cluster.joining_member("m3");
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let request = pb::MemberAddRequest { peer_urls, is_learner: false };
    let client = cluster.members[leader].client();
    eventually("the member is added", async || client.member_add(request.clone()).await.ok()).await;
    cluster.members[leader].kill();
    cluster.set_initial_cluster(joining_member, &[0, 1, joining_member]);
    cluster.members[joining_member].start();
    writes(&cluster, &[1 - leader, joining_member]).await;
    // Once the dead member is replaced, the cluster survives the loss of another of the first two.
    let left = cluster.members[1 - leader].client();
    let dead = pb::MemberIdRequest { id: gone(&left, &cluster.members[leader].peer_url()).await };
    eventually("the dead member is removed", async || left.member_remove(dead.clone()).await.ok())
        .await;
    let (fourth, id) = join(&mut cluster, 1 - leader, "m4", false).await;
    has_vote(&cluster.members[joining_member].client(), id).await;
    cluster.members[1 - leader].kill();
    writes(&cluster, &[joining_member, fourth]).await;
}

async fn gone(client: &Client, peer_url: &str) -> u64 {
    let listed = client.member_list(pb::MemberListRequest::default()).await.unwrap();
    let is_meant = |member: &pb::Member| member.peer_urls.iter().any(|url| url == peer_url);
    listed.members.into_iter().find(is_meant).unwrap().id
}

/// Regression: adding a member required all members to be alive, so the dead member had to be removed first.
pub async fn one_of_five_is_dead_and_its_replacement_is_added(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(5)).await;
    let leader = cluster.leader().await;
    let (dead, other) = ((leader + 1) % 5, (leader + 2) % 5);
    let dead_id = id_of(&cluster.members[dead].client()).await;
    cluster.members[dead].kill();
    let (joining_member, id) = join(&mut cluster, leader, "m6", false).await;
    has_vote(&cluster.members[leader].client(), id).await;
    // Four of six members remain, which is a quorum.
    cluster.members[other].kill();
    writes(&cluster, &[leader, joining_member]).await;
    let client = cluster.members[leader].client();
    let left = client.member_remove(pb::MemberIdRequest { id: dead_id }).await.unwrap().members;
    assert_eq!(left.len(), 5);
    writes(&cluster, &[joining_member]).await;
}
