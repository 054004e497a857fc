//! Members that lose their disks and restart with their bootstrap flags must not bootstrap a second cluster.

use std::fs;
use std::time::Duration;

use quorate_tests::{Cluster, ClusterConfig, Server, Suite, cases, eventually, pb};

/// Deadline for a member to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

const BOOTSTRAPPED: &str = "has already been bootstrapped";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        two_wiped_of_three_exit_while_the_third_runs,
        two_wiped_of_three_wait_for_the_third_and_exit,
        two_wiped_of_three_do_not_bootstrap_after_a_join_attempt,
        members_wiped_in_turn_exit_and_can_be_added_again
    );
}

pub fn put(key: &'static str) -> pb::PutRequest {
    pb::PutRequest { key: key.into(), value: "1".into(), ..Default::default() }
}

/// Whether a member has the key on its own disk.
async fn has(cluster: &Cluster, member: usize, key: &'static str) -> bool {
    let read = pb::RangeRequest { key: key.into(), serializable: true, ..Default::default() };
    cluster.members[member].client().range(read).await.unwrap().kvs.len() == 1
}

fn wipe(cluster: &mut Cluster, member: usize) {
    cluster.members[member].kill();
    fs::remove_dir_all(cluster.members[member].data_dir()).unwrap();
    cluster.members[member].clear_log();
}

/// Waits until a wiped member exits, and checks that it logs the cause and the remedy once.
async fn assert_rejected(cluster: &mut Cluster, member: usize) {
    let ended = cluster.members[member].exits_within(EXIT_TIMEOUT).await;
    let log = cluster.members[member].log();
    assert!(!ended.success(), "{log}");
    assert_eq!(log.matches(BOOTSTRAPPED).count(), 1, "{log}");
    assert!(log.contains("etcdctl member remove") && log.contains("--join-seeds"), "{log}");
}

/// Starts a cluster with a key on every disk. Also returns the leader's index.
async fn with_a_key(server: &Server) -> (Cluster, usize) {
    let cluster = Cluster::start(server, ClusterConfig::of(3)).await;
    cluster.client().put(put("a")).await.unwrap();
    for member in 0..3 {
        eventually("the key is on every disk", async || {
            has(&cluster, member, "a").await.then_some(())
        })
        .await;
    }
    let leader = cluster.leader().await;
    (cluster, leader)
}

async fn two_wiped_of_three_exit_while_the_third_runs(server: Server) {
    let (mut cluster, leader) = with_a_key(&server).await;
    let wiped = [(leader + 1) % 3, (leader + 2) % 3];
    for member in wiped {
        wipe(&mut cluster, member);
    }
    for member in wiped {
        cluster.members[member].start();
    }
    for member in wiped {
        assert_rejected(&mut cluster, member).await;
    }
    assert!(has(&cluster, leader, "a").await);
}

/// A joining member is identified by its peer URL. A data directory created for joining must not be used to bootstrap.
async fn two_wiped_of_three_do_not_bootstrap_after_a_join_attempt(server: Server) {
    let (mut cluster, leader) = with_a_key(&server).await;
    let wiped = [(leader + 1) % 3, (leader + 2) % 3];
    for member in wiped {
        wipe(&mut cluster, member);
    }
    for state in ["existing", "new"] {
        for member in wiped {
            cluster.members[member].flags_mut().state = state;
            cluster.members[member].start();
        }
        for member in wiped {
            assert_rejected(&mut cluster, member).await;
            cluster.members[member].clear_log();
        }
    }
    assert!(has(&cluster, leader, "a").await);
}

/// An unreachable member may still hold all the data, so two wiped members must wait for it.
async fn two_wiped_of_three_wait_for_the_third_and_exit(server: Server) {
    let (mut cluster, leader) = with_a_key(&server).await;
    let third = (leader + 1) % 3;
    cluster.members[third].terminate();
    cluster.members[third].exits_within(EXIT_TIMEOUT).await;
    let wiped = [leader, (leader + 2) % 3];
    for member in wiped {
        wipe(&mut cluster, member);
    }
    for member in wiped {
        cluster.members[member].start();
    }
    let missing =
        format!("m{} at {} does not answer", third + 1, cluster.members[third].peer_url());
    for member in wiped {
        eventually("the log names the unreachable member", async || {
            cluster.members[member].log().contains(&missing).then_some(())
        })
        .await;
        let log = cluster.members[member].log();
        assert_eq!(log.lines().count(), 1, "one line, and nothing else: {log}");
        assert!(!cluster.members[member].data_dir().join("member/identity").exists());
    }
    cluster.members[third].start();
    for member in wiped {
        assert_rejected(&mut cluster, member).await;
    }
    // Without a leader, the member starts serving its local data after a delay.
    eventually("the third has everything", async || {
        let read = pb::RangeRequest { key: "a".into(), serializable: true, ..Default::default() };
        cluster.members[third].client().range(read).await.ok().filter(|found| found.kvs.len() == 1)
    })
    .await;
}

async fn members_wiped_in_turn_exit_and_can_be_added_again(server: Server) {
    let (mut cluster, leader) = with_a_key(&server).await;
    let (first, second) = ((leader + 1) % 3, (leader + 2) % 3);
    wipe(&mut cluster, first);
    cluster.members[first].start();
    assert_rejected(&mut cluster, first).await;
    // The remedy in the message works: remove the member and add it again.
    let client = cluster.members[leader].client();
    let listed = client.member_list(pb::MemberListRequest { linearizable: true }).await.unwrap();
    let name = cluster.members[first].name().to_owned();
    let id = listed.members.iter().find(|member| member.name == name).unwrap().id;
    client.member_remove(pb::MemberIdRequest { id }).await.unwrap();
    let url = cluster.members[first].peer_url();
    let addition = pb::MemberAddRequest { peer_urls: vec![url], ..Default::default() };
    eventually("the member is added again", async || {
        client.member_add(addition.clone()).await.ok()
    })
    .await;
    cluster.members[first].flags_mut().state = "existing";
    cluster.members[first].start();
    cluster.members[first].ready().await;
    assert!(has(&cluster, first, "a").await);
    // Wipe the next member, now that the first has a new disk.
    wipe(&mut cluster, second);
    cluster.members[second].start();
    assert_rejected(&mut cluster, second).await;
    client.put(put("b")).await.unwrap();
}
