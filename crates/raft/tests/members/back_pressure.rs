//! Back pressure when entries are committed faster than the state machine applies them.

use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use crate::common::{Plan, config, listeners, until};
use api::Error;
use api::etcdserverpb::PutRequest;
use quorate_raft::{CallFuture, Hooks, Node};
use store::{Change, MemberId, Op};
use tokio::time::Instant;

/// The gap between commit and applied index at which etcd rejects requests, and the proposals sent to reach it.
const GAP: usize = 5_000;
const PROPOSED: usize = GAP + 2_000;

const ADMISSION_WAIT: Duration = Duration::from_secs(2);
const SLOWDOWN: Duration = Duration::from_millis(200);

/// Hooks that can block a member's apply task.
#[derive(Default)]
struct Slow {
    is_held: Mutex<bool>,
    changed: Condvar,
}

impl Slow {
    fn hold(&self, held: bool) {
        *self.is_held.lock().expect("nobody panics here") = held;
        self.changed.notify_all();
    }
}

impl Hooks for Slow {
    fn applied(&self, _: &[Change], _: i64) {
        tokio::task::block_in_place(|| {
            let held = self.is_held.lock().expect("nobody panics here");
            drop(self.changed.wait_while(held, |held| *held).expect("nobody panics here"));
        });
    }
    fn replaced(&self) {}
    fn call(&self, _: MemberId, _: u8, _: bytes::Bytes) -> CallFuture<'_> {
        Box::pin(std::future::ready(Err(Error::Stopped)))
    }
    fn fatal(&self, reason: quorate_raft::StopReason) {
        panic!("{reason}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn member_rejects_commands_while_apply_lags_behind_commit() {
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let initial_members = vec![("m0".to_owned(), vec![url.clone()])];
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let hooks = Arc::<Slow>::default();
    let node = Node::start(config(&plan, directory.path(), listener, &url), hooks.clone())
        .await
        .expect("a fresh member starts");
    crate::common::put(&node, "k", "v").await;

    hooks.hold(true);
    let request = PutRequest { key: "k".into(), ..PutRequest::default() };
    let mut waiting = tokio::task::JoinSet::new();
    for _ in 0..PROPOSED {
        let (node, op) = (node.clone(), Op::Put(request.clone()));
        waiting.spawn(async move { node.propose_op(op).await });
    }
    until("the gap", || {
        let status = node.status();
        status.committed_index > status.applied_index + GAP as u64
    })
    .await;
    let begin = Instant::now();
    let refused = node.propose_op(Op::Put(request.clone())).await;
    let refused_after = begin.elapsed();
    let mut delayed = Box::pin(node.propose_op(Op::Put(request.clone())));
    let (begin, is_delayed) = (Instant::now(), futures::poll!(&mut delayed).is_pending());

    hooks.hold(false);
    assert_eq!(refused, Err(Error::TooManyRequests));
    assert!(refused_after >= ADMISSION_WAIT && is_delayed, "refused after {refused_after:?}");
    let outcome = delayed.await;
    assert!(outcome.is_ok() || begin.elapsed() >= ADMISSION_WAIT, "{outcome:?}");
    // The accepted proposals complete, after which new ones are accepted again.
    while let Some(outcome) = waiting.join_next().await {
        let outcome = outcome.expect("no panic");
        assert!(matches!(outcome, Ok(_) | Err(Error::TooManyRequests)), "{outcome:?}");
    }
    assert!(node.propose_op(Op::Put(request)).await.is_ok());
    node.shutdown().await;
}

/// A follower and then its leader.
async fn two_members() -> Vec<(Node, Arc<Slow>, tempfile::TempDir)> {
    let sockets = listeners(2).await;
    let named =
        |(number, (_, url)): (usize, &(_, String))| (format!("m{number}"), vec![url.clone()]);
    let initial_members = sockets.iter().enumerate().map(named).collect();
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let starts = sockets.into_iter().map(|(listener, url)| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (config, hooks) = (config(&plan, directory.path(), listener, &url), Arc::<Slow>::default());
        async move { (Node::start(config, hooks.clone()).await.expect("a start"), hooks, directory) }
    });
    let mut members = futures::future::join_all(starts).await;
    for (node, ..) in &members {
        crate::common::put(node, "k", "v").await;
    }
    members.sort_by_key(|(node, ..)| node.status().is_leader);
    members
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn linearizable_read_waits_for_the_only_entry_that_is_not_applied() {
    let members = two_members().await;
    let [(follower, hooks, _), (leader, ..)] = &members[..] else { unreachable!("two members") };
    until("both incarnations to be recorded", || follower.incarnations_recorded() == 2).await;
    follower.read_index().await.expect("there is a leader");
    hooks.hold(true);
    crate::common::put(leader, "k", "new").await;
    let early = tokio::time::timeout(SLOWDOWN, follower.read_index()).await;
    hooks.hold(false);
    assert!(early.is_err(), "the read did not wait: {early:?}");
    assert_eq!(crate::common::get(follower, "k").await.as_deref(), Some("new"));
    follower.shutdown().await;
    leader.shutdown().await;
}

/// Regression test: a follower's clients kept the leader's backlog growing until it rejected its own.
#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn leader_that_applies_slowly_slows_the_clients_of_a_follower() {
    let members = two_members().await;
    let [(follower, ..), (leader, hooks, _)] = &members[..] else { unreachable!("two members") };

    hooks.hold(true);
    let put = || crate::common::put(follower, "k", "v");
    futures::future::join_all((0..GAP * 3 / 5).map(|_| put())).await;
    let begin = Instant::now();
    put().await;
    let took = begin.elapsed();
    hooks.hold(false);
    assert!(took >= SLOWDOWN, "{took:?}");
    follower.shutdown().await;
    leader.shutdown().await;
}
