//! Members that fall behind, or are replaced, added, removed or wiped.

use std::time::Duration;

use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually, eventually_within, pb};

use crate::faults::load::{Load, check_consistency, hashes_agree};

const RESUME_TIMEOUT: Duration = Duration::from_secs(60);

pub fn put(key: &str, value: &str) -> pb::PutRequest {
    pb::PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..Default::default()
    }
}

pub async fn id_of(client: &Client) -> u64 {
    client.status(pb::Empty {}).await.unwrap().header.unwrap().member_id
}

/// Adds a member and starts it; gives its index. Right after a start etcd may still refuse.
pub async fn join(
    cluster: &mut Cluster,
    through: usize,
    name: &str,
    is_learner: bool,
) -> (usize, u64) {
    let joining_member = cluster.joining_member(name);
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let request = pb::MemberAddRequest { peer_urls, is_learner };
    let client = cluster.members[through].client();
    let added =
        eventually("the member is added", async || client.member_add(request.clone()).await.ok())
            .await;
    let listed: Vec<usize> = (0..cluster.members.len())
        .filter(|&m| m == joining_member || cluster.members[m].pid().is_some())
        .collect();
    cluster.set_initial_cluster(joining_member, &listed);
    cluster.members[joining_member].start();
    (joining_member, added.member.unwrap().id)
}

pub async fn lagging_follower_gets_a_snapshot(server: Server) {
    let mut shape = ClusterConfig::of(3).flag("--snapshot-count=100");
    if server.at_least(3, 6) {
        shape = shape.flag("--snapshot-catchup-entries=50");
    }
    let mut cluster = Cluster::start(&server, shape).await;
    let away = cluster.follower().await;
    cluster.members[away].kill();
    let leader = cluster.leader().await;
    let client = cluster.members[leader].client();
    for number in 0..1_000 {
        client.put(put(&format!("k/{}", number % 300), &number.to_string())).await.unwrap();
    }
    client.compact(pb::CompactionRequest { revision: 500, physical: true }).await.unwrap();
    for number in 0..300 {
        client.put(put(&format!("k/{number}"), "late")).await.unwrap();
    }
    cluster.members[away].start();
    cluster.members[away].ready().await;
    hashes_agree(&cluster.clients()).await;
    // The member has caught up, so the cluster survives the loss of the other follower.
    let other = (0..3).find(|&index| index != away && index != leader).unwrap();
    cluster.members[other].kill();
    let client = cluster.members[away].client();
    eventually("writes go on with it", async || client.put(put("last", "1")).await.ok()).await;
}

pub async fn a_member_is_replaced_under_load(server: Server) {
    let mut cluster =
        Cluster::start(&server, ClusterConfig::of(3).flag("--snapshot-count=100")).await;
    let leader = cluster.leader().await;
    let gone = cluster.follower().await;
    let others: Vec<Client> =
        (0..3).filter(|&m| m != gone).map(|m| cluster.members[m].client()).collect();
    let load = Load::on(others, 2);
    load.more_acknowledged(200, RESUME_TIMEOUT).await;
    let gone_id = id_of(&cluster.members[gone].client()).await;
    cluster.members[gone].kill();
    let client = cluster.members[leader].client();
    let removal = pb::MemberIdRequest { id: gone_id };
    eventually("the dead member is removed", async || {
        client.member_remove(removal.clone()).await.ok()
    })
    .await;
    let (joining_member, _) = join(&mut cluster, leader, "m4", false).await;
    cluster.members[joining_member].ready().await;
    load.more_acknowledged(100, RESUME_TIMEOUT).await;
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}

pub async fn a_learner_joins_under_load_and_is_promoted(server: Server) {
    let mut cluster =
        Cluster::start(&server, ClusterConfig::of(3).flag("--snapshot-count=100")).await;
    let load = Load::start(&cluster, 1);
    load.more_acknowledged(300, RESUME_TIMEOUT).await;
    let leader = cluster.leader().await;
    let (joining_member, id) = join(&mut cluster, leader, "m4", true).await;
    let client = cluster.members[leader].client();
    let promotion = pb::MemberIdRequest { id };
    eventually("the learner is promoted", async || {
        client.member_promote(promotion.clone()).await.ok()
    })
    .await;
    cluster.members[joining_member].ready().await;
    let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap();
    assert!(listed.members.len() == 4 && listed.members.iter().all(|member| !member.is_learner));
    let history = load.stop().await;
    check_consistency(&cluster, &history).await;
}

pub async fn removed_member_exits_and_stays_out(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let leader = cluster.leader().await;
    let gone = cluster.follower().await;
    let asked = cluster.members[gone].client();
    let removal = pb::MemberIdRequest { id: id_of(&asked).await };
    // Send the removal to the member being removed, while it is busy with requests that need the leader. Regression:
    // the response was lost when the leader disconnected the member, or when the member exited first.
    let answered = eventually("the member says that it is removed", async || {
        asked.member_remove(removal.clone()).await.ok()
    });
    let reads = async {
        let key = pb::RangeRequest { key: b"a".to_vec().into(), ..Default::default() };
        loop {
            // These reads fail once the member is removed.
            let _ = asked.range(key.clone()).await;
        }
    };
    let left = tokio::select! {
        answer = answered => answer.members,
        () = reads => unreachable!("the read loop never ends"),
    };
    assert_eq!(left.len(), 2);
    let client = cluster.members[leader].client();
    // The member learns of its removal and exits. Restarted, it exits again. (etcd's exit status is 0 both times.)
    cluster.members[gone].exits_within(Duration::from_secs(30)).await;
    cluster.members[gone].start();
    cluster.members[gone].exits_within(Duration::from_secs(30)).await;
    client.put(put("a", "1")).await.unwrap();
    let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap();
    assert_eq!(listed.members.len(), 2);
}

/// With one of three members down, removing a live member must be rejected. Regression: the removal was proposed,
/// blocked all commits until the dead member returned, and was then applied.
pub async fn removal_that_would_lose_quorum_is_rejected(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let leader = cluster.leader().await;
    let dead = cluster.follower().await;
    let other = (0..3).find(|&index| index != leader && index != dead).unwrap();
    let client = cluster.members[leader].client();
    let alive = pb::MemberIdRequest { id: id_of(&cluster.members[other].client()).await };
    let gone = pb::MemberIdRequest { id: id_of(&cluster.members[dead].client()).await };
    cluster.members[dead].kill();
    let unhealthy = "etcdserver: unhealthy cluster";
    assert_eq!(client.member_remove(alive).await.unwrap_err().message(), unhealthy);
    let joining_member = cluster.joining_member("m4");
    let peer_urls = vec![cluster.members[joining_member].peer_url()];
    let new_member = pb::MemberAddRequest { peer_urls, is_learner: false };
    assert_eq!(client.member_add(new_member).await.unwrap_err().message(), unhealthy);
    client.put(put("a", "1")).await.unwrap();
    let left = client.member_remove(gone).await.unwrap().members;
    assert_eq!(left.len(), 2, "removing the dead member is allowed");
    client.put(put("a", "2")).await.unwrap();
}

/// A wiped member has forgotten its votes and its log, so it must not count towards a quorum.
pub async fn a_follower_with_a_wiped_disk_does_not_vote(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let leader = cluster.leader().await;
    cluster.members[leader].client().put(put("a", "1")).await.unwrap();
    let wiped = cluster.follower().await;
    let other = (0..3).find(|&index| index != leader && index != wiped).unwrap();
    cluster.members[wiped].kill();
    std::fs::remove_dir_all(cluster.members[wiped].data_dir()).unwrap();
    cluster.members[other].kill();
    cluster.members[wiped].start();
    // Only one of three disks is valid: no write may be acknowledged.
    let client = cluster.members[leader].client();
    for _ in 0..2 {
        let answer = client.put(put("a", "must not be acknowledged")).await;
        answer.expect_err("a wiped member counted towards the quorum");
    }
    // With two valid disks there is a quorum again, and no data is lost.
    cluster.members[other].start();
    eventually_within(
        Duration::from_secs(40),
        "the two members with valid disks serve",
        async || client.put(put("b", "2")).await.ok(),
    )
    .await;
    let read = pb::RangeRequest { key: "a".into(), ..Default::default() };
    assert!(client.range(read).await.unwrap().kvs[0].version >= 1);
}
