use std::sync::{Arc, mpsc};

use api::Error;
use bytes::Bytes;
use parking_lot::Mutex;
use store::{Change, MemberId};

use super::{
    FOLLOWER_BYTES, FOLLOWER_ENTRIES, is_cheaper_than_snapshot, needed_by_nobody, snapshot_index,
};
use crate::harness::{
    Plan, answered, cluster, config, get, introduce, leader, listeners, put, until,
};
use crate::{CallFuture, Hooks, Node};

/// Holds up the installation of a snapshot until the sender of the channel is dropped.
struct SlowInstallation(Mutex<mpsc::Receiver<()>>);

impl Hooks for SlowInstallation {
    fn applied(&self, _: &[Change], _: i64) {}

    fn replaced(&self) {
        let _ = tokio::task::block_in_place(|| self.0.lock().recv());
    }

    fn call(&self, _: MemberId, _: u8, _: Bytes) -> CallFuture<'_> {
        Box::pin(std::future::ready(Err(Error::NotCapable)))
    }

    fn fatal(&self, _: crate::StopReason) {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_purges_replicated_entries_and_keeps_those_a_follower_lacks() {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = members.remove(leader(&members).await);
    let node = &leading.node;
    put(node, "a", "1").await;
    let common = node.status().applied_index;
    let purged = || {
        node.shared().snapshot_trigger.hurry();
        node.log().state().0.map_or(0, |position| position.index)
    };
    until("the purge", || purged() >= common).await;

    members[0].node.kill().await;
    let held = members[0].node.log().state().1.expect("entries").index;
    // The second snapshot begins after the purge that follows the first.
    for value in ["2", "3"] {
        put(node, "a", value).await;
        let applied = node.status().applied_index;
        until("a snapshot", || purged() > held || snapshot_index(node.shared()) >= Some(applied))
            .await;
    }
    assert!(purged() <= held);
    assert_eq!(get(&members[1].node, "a").await.as_deref(), Some("3"));
}

/// The leader purged by its limits while a snapshot was in transit, so the receiver needed the next one at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_needs_one_snapshot_however_much_is_written_during_the_transfer() {
    let (plan, members) = cluster(1, 10, 5).await;
    introduce(&members).await;
    let node = &members[0].node;
    let purged = || {
        node.shared().snapshot_trigger.hurry();
        node.log().state().0.map_or(0, |position| position.index)
    };
    until("the first purge", || purged() > 0).await;
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let mut initial_members = plan.initial_members.clone();
    initial_members.push(("m1".to_owned(), vec![url.clone()]));
    // Entries from before the learner existed are gone, so it needs a snapshot.
    answered(async || node.member_add(vec![url.clone()], true).await).await.expect("added");
    let joining = Plan { initial_members, join: true, ..plan };
    let directory = tempfile::tempdir().expect("a temporary directory");
    let (installation, held) = mpsc::channel();
    let hooks = Arc::new(SlowInstallation(Mutex::new(held)));
    let config = config(&joining, directory.path(), listener, &url);
    let learner = Node::start(config, hooks).await.expect("a learner");
    until("the learner's connection", || !node.peer_stats().is_empty()).await;
    let sent = || node.peer_stats().pop().expect("one peer").snapshots_sent;
    until("the transfer", || sent().newest.is_some_and(|it| it.is_installing)).await;
    let index = sent().newest.expect("a transfer").index;

    // Each snapshot begins only after the purge that follows the one before.
    for round in 0..3 {
        for key in 0..20 {
            put(node, &format!("k{key}"), &round.to_string()).await;
        }
        let applied = node.status().applied_index;
        until("a snapshot", || purged() > index || snapshot_index(node.shared()) >= Some(applied))
            .await;
    }
    assert!(purged() <= index, "the entries after the snapshot are kept");

    drop(installation);
    assert_eq!(get(&learner, "k19").await.as_deref(), Some("2"));
    assert_eq!(sent().succeeded, 1);
    until("the purge after catching up", || purged() > index).await;
}

/// Regression test: a follower purged what the other follower lacked, and as the new leader had to send it a snapshot.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_keeps_the_entries_that_the_slowest_member_has_not_applied() {
    let (_, members) = cluster(2, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = leader(&members).await;
    let (node, follower) = (&members[leading].node, members[1 - leading].node.shared());
    for _ in 0..FOLLOWER_ENTRIES / 500 + 1 {
        futures::future::join_all((0..500).map(|_| put(node, "a", "1"))).await;
    }
    follower.peer_progress.record(u64::MAX, FOLLOWER_ENTRIES + 7, None);
    until("a purge limited by the slowest member", || {
        follower.snapshot_trigger.hurry();
        needed_by_nobody(follower) == Some(7)
    })
    .await;
    follower.peer_progress.forget(u64::MAX);
    until("a further purge", || {
        follower.snapshot_trigger.hurry();
        needed_by_nobody(follower) > Some(7)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_keeps_a_smaller_margin_of_large_entries() {
    let (_, members) = cluster(2, 100_000, 100_000).await;
    introduce(&members).await;
    members.iter().for_each(|member| member.node.stand_for_election(false));
    let leading = leader(&members).await;
    let (node, follower) = (&members[leading].node, members[1 - leading].node.shared());
    // The log does not shrink random letters.
    let value: String = (0..1 << 20).map(|_| rand::random_range('a'..='z')).collect();
    for _ in 0..FOLLOWER_BYTES >> 20 {
        put(node, "a", &value).await;
    }
    until("a purge within the margin of entries", || {
        follower.snapshot_trigger.hurry();
        follower.log.state().0.is_some() && follower.log.bytes_in_segments() <= FOLLOWER_BYTES
    })
    .await;
}

#[test]
fn a_large_database_keeps_a_longer_log_while_disk_space_allows() {
    let keeps = |[log, free, database]: [u64; 3]| {
        is_cheaper_than_snapshot(log << 20, free << 20, database << 20)
    };
    assert!(keeps([1_900, 12_000, 8_000]));
    assert!(!keeps([2_100, 12_000, 8_000]), "a snapshot is cheaper");
    assert!(!keeps([1_900, 10_000, 8_000]), "a backup needs the disk space");
    assert!(!keeps([100, 9_000, 900]), "the database is small");
}
