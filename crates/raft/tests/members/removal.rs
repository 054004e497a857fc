//! A removed member learns of its removal, stops, and cannot restart.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::common::{
    Member, PATIENCE, Plan, Recorder, cluster, config, get, introduce, is_election_error, leader,
    listeners, publish, put, remove, start, until,
};
use quorate_raft::{Node, StartError};

async fn three_started() -> (Plan, Vec<Member>) {
    let (plan, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    (plan, members)
}

async fn ends(member: &Member) {
    until("the removed member to stop", || {
        member.hooks.fatal().is_some_and(|reason| reason.contains("removed from the cluster"))
    })
    .await;
}

async fn others_go_on(members: &[Member], removed: usize) {
    for (number, member) in members.iter().enumerate().filter(|(number, _)| *number != removed) {
        put(&member.node, "after", &number.to_string()).await;
        assert_eq!(get(&member.node, "after").await, Some(number.to_string()));
        assert_eq!(member.hooks.fatal(), None);
        assert_eq!(member.node.members().len(), 2);
    }
}

/// Regression test: two units were removed at once. The leader removed the other member, became the last voter and
/// exited before that member had asked about the outcome. That member then believed that its cluster had lost
/// quorum, for as long as its unit lived.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_member_is_notified_even_if_the_last_voter_exits_at_once() {
    let (_, mut members) = cluster(2, 100_000, 100_000).await;
    introduce(&members).await;
    let last = members.remove(leader(&members).await);
    let removed = members.pop().expect("the other one");
    let removing = async {
        remove(&last.node, removed.node.member_id()).await;
        std::future::pending().await
    };
    let ending = async {
        until("the removal", || last.node.voters() == 1).await;
        last.node.shutdown().await;
    };
    tokio::select! {
        () = removing => {}
        () = ending => {}
    }
    ends(&removed).await;
    removed.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_follower_stops_and_does_not_restart() {
    let (plan, mut members) = three_started().await;
    let leader = leader(&members).await;
    let gone = (leader + 1) % 3;
    remove(&members[leader].node, members[gone].node.member_id()).await;
    ends(&members[gone]).await;
    others_go_on(&members, gone).await;
    let gone = members.remove(gone);
    gone.node.shutdown().await;
    drop(gone.node);
    // The member may not have learned of its removal from the log; its peers then tell it.
    let (listener, _) = listeners(1).await.pop().expect("one socket");
    let hooks = Arc::<Recorder>::default();
    let config = config(&plan, gone.directory.path(), listener, &gone.url);
    match Node::start(config, hooks.clone()).await {
        Err(StartError::Removed) => {}
        Err(error) => panic!("{error}"),
        Ok(again) => {
            until("the restarted member to stop", || hooks.fatal().is_some()).await;
            assert!(!again.status().is_leader);
            again.shutdown().await;
        }
    }
    for member in &members {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_that_removes_itself_responds_and_stops() {
    let (_, members) = three_started().await;
    let deadline = Instant::now() + PATIENCE;
    let gone = loop {
        let leading = leader(&members).await;
        let id = members[leading].node.member_id();
        match members[leading].node.member_remove(id).await {
            Ok(()) => break leading,
            // The leader changed before the request arrived.
            Err(error)
                if is_election_error(&error)
                    && members.iter().all(|member| !member.node.was_removed(id))
                    && Instant::now() < deadline => {}
            Err(error) => panic!("two started members are left: {error}"),
        }
    };
    ends(&members[gone]).await;
    others_go_on(&members, gone).await;
    for member in &members {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_learner_that_was_removed_while_it_was_down_finds_out() {
    let (plan, members) = cluster(1, 100_000, 100_000).await;
    let plan = Plan { join: true, ..plan };
    let first = members[0].node.clone();
    put(&first, "k", "v").await;
    publish(&first, "m0").await;
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let added = first.member_add(vec![url.clone()], true).await.expect("a new learner");
    let learner = start(&plan, listener, url).await;
    until("catching up", || learner.node.store().current_revision() == 2).await;
    learner.node.shutdown().await;
    drop(learner.node);
    remove(&first, added.id).await;
    let (listener, _) = listeners(1).await.pop().expect("one socket");
    let hooks = Arc::<Recorder>::default();
    let config = config(&plan, learner.directory.path(), listener, &learner.url);
    let again =
        Node::start(config, hooks.clone()).await.expect("the learner does not know of its removal");
    until("the learner to stop", || hooks.fatal().is_some()).await;
    again.shutdown().await;
    tokio::time::timeout(Duration::from_secs(20), put(&first, "after", "v")).await.expect("alone");
    for member in &members {
        member.node.shutdown().await;
    }
}
