//! When the leader removes an unresponsive joining member, and when it does not.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use storage::{DataDir, Incarnation};
use store::MemberId;
use tokio::net::TcpListener;

use super::Controller;
use super::drive::{DriveOutcome, new_operation};
use crate::harness::{self as common, Member};
use crate::harness::{cluster, listeners, publish, put, until};
use crate::model::hooks::{CallFuture, Hooks};
use crate::model::join_request::{JoinRequest, JoinRequestKind, JoinResponse};
use crate::model::operation::{OpenOperation, OperationKind};
use crate::model::timers::LEARNER_SILENCE_MAX;
use crate::model::types::Peer;
use crate::node::Node;

const LONG: Duration = LEARNER_SILENCE_MAX.saturating_mul(2);

const JOINING_INCARNATION: Incarnation = Incarnation([8; 16]);

/// The number of entries between two snapshots, and the number kept behind a snapshot.
const ENTRIES: u64 = 10;

async fn leader_for_long() -> (Member, Arc<Controller>) {
    let (_, mut members) = cluster(1, ENTRIES, 1).await;
    let member = members.pop().expect("one");
    publish(&member.node, "m0").await;
    put(&member.node, "k", "v").await;
    let controller = member.node.controller().clone();
    controller.shared.pretend_to_lead_for(LONG);
    (member, controller)
}

/// Records a join operation and adds the member, simulating a long time without contact. The caller holds
/// `changing`.
async fn added(controller: &Controller, url: &str) -> u64 {
    let urls = vec![url.to_owned()];
    let id = controller.unused_id(&urls);
    let operation = OpenOperation {
        incarnation: Some(JOINING_INCARNATION.0),
        peer_urls: urls.clone(),
        ..new_operation(OperationKind::Join, id, "new")
    };
    controller.shared.local.pretend_silence(id, LONG);
    controller.begin(operation).await.expect("alone");
    let peer =
        Peer { peer_urls: urls, becomes_voter: true, incarnation: Some(JOINING_INCARNATION.0) };
    controller.add_to_membership(id, peer).await.expect("alone");
    id
}

fn is_member(controller: &Controller, id: u64) -> bool {
    controller.shared.membership().get_node(&id).is_some()
}

/// Regression test: a leader that had led for longer than the silence limit removed a joining member as soon as it
/// was added, so no member could join until the next election.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joining_member_silence_is_counted_from_its_admission() {
    let (member, controller) = leader_for_long().await;
    let (_listener, url) = listeners(1).await.pop().expect("an address");
    admit(&controller, url).await;
    assert!(member.node.operation().is_some());
    member.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_deadline_grows_with_the_database() {
    let (member, controller) = leader_for_long().await;
    let value = "v".repeat(1 << 20);
    for _ in 0..6 {
        put(&member.node, "k", &value).await;
    }
    assert!(member.node.backend().size_bytes() < 1 << 20, "the data counts, however it shrinks");
    let (_listener, url) = listeners(1).await.pop().expect("an address");
    admit(&controller, url).await;
    let operation = controller.shared.open_operation().expect("the join");
    assert_eq!(operation.deadline_s - operation.started_s, 30 * 60 + 1);
    member.node.shutdown().await;
}

async fn admit(controller: &Controller, url: String) {
    let join_request = JoinRequest {
        name: "new".to_owned(),
        peer_urls: vec![url],
        client_urls: Vec::new(),
        incarnation: JOINING_INCARNATION,
        kind: JoinRequestKind::Join,
    };
    let answer = {
        let _alone = controller.changing.lock().await;
        controller.handle_join_request(&join_request).await
    };
    assert!(matches!(answer, JoinResponse::Granted { .. }), "{answer:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_joining_member_is_removed() {
    let (member, controller) = leader_for_long().await;
    let (listener, url) = listeners(1).await.pop().expect("an address");
    drop(listener);
    let alone = controller.changing.lock().await;
    let id = added(&controller, &url).await;
    let deadline = Instant::now() + common::PATIENCE;
    while controller.drive().await != Ok(DriveOutcome::Closed) {
        assert!(Instant::now() < deadline, "the joining member was not removed");
        // A brief suspension of the process restarts the leader's time in office.
        controller.shared.pretend_to_lead_for(LONG);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(controller.shared.local.machine.is_removed(id));
    drop(alone);
    member.node.shutdown().await;
}

/// Hooks that hold up the installation of a snapshot, until the sender that comes with them is dropped.
pub(super) struct Slow {
    pub(super) has_begun: AtomicBool,
    go_on: Mutex<mpsc::Receiver<()>>,
}

impl Slow {
    pub(super) fn new() -> (Arc<Self>, mpsc::Sender<()>) {
        let (go_on, held) = mpsc::channel();
        let slow = Self { has_begun: AtomicBool::new(false), go_on: Mutex::new(held) };
        (Arc::new(slow), go_on)
    }
}

impl Hooks for Slow {
    fn applied(&self, _: &[store::Change], _: i64) {}
    fn replaced(&self) {
        self.has_begun.store(true, Ordering::Release);
        let _ = self.go_on.lock().recv();
    }
    fn call(&self, _: MemberId, _: u8, _: bytes::Bytes) -> CallFuture<'_> {
        Box::pin(std::future::ready(Err(api::Error::Stopped)))
    }
    fn fatal(&self, reason: crate::StopReason) {
        panic!("{reason}");
    }
}

/// Starts the joining member with the identity that it was granted.
async fn start(
    directory: &std::path::Path,
    listener: TcpListener,
    url: &str,
    cluster: u64,
    id: u64,
    hooks: Arc<Slow>,
) -> Node {
    let identity = format!(
        "quorate identity 1\ncluster {cluster:016x}\nmember {id:016x}\nincarnation {JOINING_INCARNATION}\nlog none\nstate member\n"
    );
    let sealed = format!("{identity}checksum {:08x}\n", crc32c::crc32c(identity.as_bytes()));
    drop(DataDir::open(directory).expect("a fresh directory"));
    std::fs::create_dir_all(directory.join("member")).expect("a temporary directory");
    std::fs::write(directory.join("member/identity"), sealed).expect("writable");
    let plan = common::Plan {
        initial_members: Vec::new(),
        join: true,
        snapshot_count: 100_000,
        catchup: 100_000,
    };
    let config = common::config(&plan, directory, listener, url);
    Node::start(config, hooks).await.expect("its own directory")
}

/// A member that is installing a snapshot acknowledges nothing, not even heartbeats, and a large snapshot on a slow
/// disk takes minutes. If it were removed for that, it would start over and never finish.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn joining_member_is_kept_while_it_installs_a_large_snapshot() {
    let (member, controller) = leader_for_long().await;
    for _ in 0..3 * ENTRIES {
        put(&member.node, "k", "v").await;
    }
    until("a purged log", || member.node.log().state().0.is_some_and(|purged| purged.index > 0))
        .await;
    let (listener, url) = listeners(1).await.pop().expect("an address");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let (hooks, go_on) = Slow::new();
    let alone = controller.changing.lock().await;
    let id = added(&controller, &url).await;
    let cluster = member.node.cluster_id();
    let joining_member = start(directory.path(), listener, &url, cluster, id, hooks.clone()).await;
    until("an installation", || hooks.has_begun.load(Ordering::Acquire)).await;
    // Its earlier messages may still be in flight.
    while controller.shared.local.silence_of(id) < LEARNER_SILENCE_MAX {
        controller.shared.local.pretend_silence(id, LONG);
        tokio::time::sleep(3 * Duration::from_millis(100)).await;
    }
    assert_eq!(controller.drive().await, Ok(DriveOutcome::Waits));
    assert!(is_member(&controller, id), "the joining member was removed");
    drop(go_on);
    drop(alone);
    until("its vote", || member.node.voters() == 2).await;
    joining_member.shutdown().await;
    member.node.shutdown().await;
}
