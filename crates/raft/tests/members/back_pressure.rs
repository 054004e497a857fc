//! Back pressure when entries are committed faster than the state machine applies them.

use std::sync::{Arc, Condvar, Mutex};

use crate::common::{Plan, config, listeners, until};
use api::Error;
use api::etcdserverpb::PutRequest;
use quorate_raft::{CallFuture, Hooks, Node};
use store::{Change, MemberId, Op};

/// The gap between commit and applied index at which etcd rejects requests, and the proposals sent to reach it.
const GAP: usize = 5_000;
const PROPOSED: usize = GAP + 2_000;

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
    let refused = node.propose_op(Op::Put(request.clone())).await;
    assert_eq!(refused, Err(Error::TooManyRequests));

    hooks.hold(false);
    // The accepted proposals complete, after which new ones are accepted again.
    while let Some(outcome) = waiting.join_next().await {
        let outcome = outcome.expect("no panic");
        assert!(matches!(outcome, Ok(_) | Err(Error::TooManyRequests)), "{outcome:?}");
    }
    assert!(node.propose_op(Op::Put(request)).await.is_ok());
    node.shutdown().await;
}
