//! Real nodes on loopback in one process: election, replication, restart, membership, snapshots.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::common::{
    PATIENCE, Plan, Recorder, cluster, config, get, is_election_error, leader, listen_at,
    listeners, publish, put, remove, start, until,
};
use api::etcdserverpb::PutRequest;
use quorate_raft::Node;
use store::Op;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_member_writes_reads_and_restarts() {
    let (plan, mut members) = cluster(1, 100_000, 100_000).await;
    let member = members.pop().expect("one member");
    for number in 0..50 {
        put(&member.node, &format!("k{number}"), "v").await;
    }
    let revision = put(&member.node, "last", "value").await;
    assert_eq!(revision, 52);
    member.node.shutdown().await;
    drop(member.node);
    let (listener, _) = listeners(1).await.pop().expect("one socket");
    let config = config(&plan, member.directory.path(), listener, &member.url);
    let again = Node::start(config, Arc::<Recorder>::default()).await.expect("its own directory");
    assert_eq!(get(&again, "last").await.as_deref(), Some("value"));
    assert_eq!(again.store().current_revision(), 52);
    assert_eq!(put(&again, "more", "v").await, 53);
    again.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_of_three_members_serves_any_request_and_sees_every_write() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    for (number, member) in members.iter().enumerate() {
        put(&member.node, &format!("k{number}"), "v").await;
    }
    for member in &members {
        for number in 0..3 {
            assert_eq!(get(&member.node, &format!("k{number}")).await.as_deref(), Some("v"));
        }
    }
    let follower = (leader(&members).await + 1) % 3;
    let answer = members[follower].node.call_leader(7, "abc".into()).await.expect("the leader");
    let asker = members[follower].node.member_id();
    assert_eq!(answer, format!("{asker} asked 7: 3"));
    let deadline = Instant::now() + PATIENCE;
    let (old, new) = loop {
        let old = leader(&members).await;
        let new = (old + 1) % 3;
        match members[old].node.move_leader(members[new].node.member_id()).await {
            Ok(()) => break (old, new),
            Err(error) if is_election_error(&error) && Instant::now() < deadline => {}
            Err(error) => panic!("a voter that is up: {error}"),
        }
    };
    until("the move", || members[new].node.status().is_leader).await;
    put(&members[old].node, "after", "move").await;
    assert_eq!(get(&members[new].node, "after").await.as_deref(), Some("move"));
    for member in &members {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_added_late_gets_a_snapshot_and_its_vote() {
    let (plan, mut members) = cluster(1, 20, 1).await;
    for number in 0..100 {
        put(&members[0].node, &format!("k{number}"), "v").await;
    }
    let first = members[0].node.clone();
    publish(&first, "m0").await;
    until("the log purge", || first.log().state().0.is_some()).await;
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let added = first.member_add(vec![url.clone()], false).await.expect("a new member");
    assert!(!added.is_learner);
    let plan = Plan { join: true, ..plan };
    members.push(start(&plan, listener, url).await);
    let second = members[1].node.clone();
    assert_eq!(second.member_id(), added.id);
    until("the vote", || !second.status().is_learner()).await;
    assert_eq!(get(&second, "k99").await.as_deref(), Some("v"));
    put(&second, "both", "up").await;
    remove(&first, added.id).await;
    assert_eq!(first.members().len(), 1);
    put(&first, "alone", "again").await;
    first.shutdown().await;
    second.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn traffic_with_peers_is_counted_on_both_sides() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    put(&members[0].node, "k", &"v".repeat(10_000)).await;
    let leader = members.swap_remove(leader(&members).await);
    let follower = members.swap_remove(0);
    let (leader_id, follower_id) = (leader.node.member_id(), follower.node.member_id());
    let of = |node: &Node, peer| node.peer_stats().into_iter().find(|stats| stats.peer == peer);
    until("the entry to be counted", || {
        of(&leader.node, follower_id).is_some_and(|stats| stats.sent_bytes > 10_000)
            && of(&follower.node, leader_id).is_some_and(|stats| stats.received_bytes > 10_000)
    })
    .await;
    until("an echo in each direction", || {
        of(&leader.node, follower_id).is_some_and(|stats| stats.round_trips.count() > 0)
            && of(&follower.node, leader_id).is_some_and(|stats| stats.round_trips.count() > 0)
    })
    .await;
    let stats = of(&leader.node, follower_id).expect("a peer");
    assert!(stats.received_bytes > 0 && stats.round_trips.sum_s > 0.0, "{stats:?}");
    let failures = stats.send_failures;
    follower.node.shutdown().await;
    until("failures to reach the one that is down", || {
        of(&leader.node, follower_id).is_some_and(|stats| stats.send_failures > failures)
    })
    .await;
    leader.node.shutdown().await;
    members[0].node.shutdown().await;
}

/// How many peers' incarnations a member has pinned: the lines between the title and the checksum.
fn disks_known(directory: &Path) -> usize {
    let pins = std::fs::read_to_string(directory.join("member/pins")).unwrap_or_default();
    pins.lines().count().saturating_sub(2)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wiped_disk_does_not_count_as_the_member_that_had_it() {
    // One follower loses its disk and the leader stops. The empty disk must not vote in place of the lost one,
    // which held acknowledged writes. To ensure that, members connect to each other early even if they have no
    // traffic.
    let (plan, mut members) = cluster(3, 100_000, 100_000).await;
    for member in &members {
        put(&member.node, "k", "v").await;
        until("meeting", || disks_known(member.directory.path()) == 2).await;
    }
    let leading = members.remove(leader(&members).await);
    let wiped = members.pop().expect("a follower");
    let other = members.pop().expect("the other follower");
    wiped.node.shutdown().await;
    leading.node.shutdown().await;
    let url = wiped.url.clone();
    drop((wiped, leading));
    let empty = start(&plan, listen_at(&url).await, url).await;
    // Leadership was transferred to the other member. The empty disk must not count as the second vote of three.
    let request = PutRequest { key: "after".into(), ..PutRequest::default() };
    assert!(other.node.propose_op(Op::Put(request)).await.is_err(), "no quorum is left");
    assert_eq!(empty.node.status().leader, None);
    other.node.shutdown().await;
    empty.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_member_still_writes_after_its_leader_lease_expires() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    put(&members[0].node, "before", "v").await;
    let written = Instant::now();
    // Wait longer than the lease of a leader that gets no responses.
    until("the leader lease to expire", || written.elapsed() > Duration::from_secs(4)).await;
    let request = PutRequest { key: "after".into(), ..PutRequest::default() };
    let quick =
        tokio::time::timeout(Duration::from_secs(2), members[0].node.propose_op(Op::Put(request)));
    assert!(quick.await.expect("at once").is_ok());
    assert_eq!(get(&members[0].node, "before").await.as_deref(), Some("v"));
    members[0].node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_without_quorum_contact_reports_no_leader() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    put(&members[0].node, "k", "v").await;
    let survivor = members.remove(0);
    for other in &members {
        other.node.shutdown().await;
    }
    until("the silence", || survivor.node.status().leader.is_none()).await;
    survivor.node.shutdown().await;
}
