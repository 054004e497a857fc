//! The leader crashes between two steps of an operation, and the next leader completes it or rolls it back.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use storage::Incarnation;
use tokio::net::TcpListener;

use super::Controller;
use super::admission::Liveness;
use super::drive::new_operation;
use super::step::Step;
use crate::harness::{self as common, Member};
use crate::harness::{cluster, introduce, leader, listen_at, listeners, publish, put, until};
use crate::model::operation::{OpenOperation, OperationKind};
use crate::model::types::Peer;
use crate::node::Node;

/// The step after which the leader crashes.
#[derive(Clone, Copy, Debug)]
enum CrashAfter {
    Recording,
    Removing,
    Adding,
}

/// Three members, of which one follower is permanently lost, and an address for a joining member.
struct Fixture {
    leading: Member,
    other: Member,
    lost: u64,
    joining_member: Option<(TcpListener, String)>,
}

impl Fixture {
    async fn new() -> Self {
        let (_, mut members) = cluster(3, 100_000, 100_000).await;
        introduce(&members).await;
        let first = &members[leader(&members).await].node;
        until("all incarnations to be recorded", || first.incarnations_recorded() == 3).await;
        let leading = members.remove(leader(&members).await);
        let gone = members.pop().expect("a follower");
        let lost = gone.node.member_id().0;
        gone.node.shutdown().await;
        let other = members.pop().expect("the other follower");
        Self { leading, other, lost, joining_member: listeners(1).await.pop() }
    }

    fn operation(&self, incarnation: Incarnation) -> OpenOperation {
        let (_, url) = self.joining_member.as_ref().expect("an address");
        let controller = controller(&self.leading.node);
        OpenOperation {
            replaces: Some(self.lost),
            incarnation: Some(incarnation.0),
            peer_urls: vec![url.clone()],
            ..new_operation(
                OperationKind::Replace,
                controller.unused_id(std::slice::from_ref(url)),
                "new",
            )
        }
    }

    /// The leader starts the operation and crashes. It is restarted, and it and the remaining member elect a new
    /// leader.
    async fn crash(self, operation: OpenOperation, after: CrashAfter) -> (Vec<Member>, Member) {
        let controller = controller(&self.leading.node).clone();
        let (id, lost) = (operation.member, self.lost);
        // Hold the lock so that no background task drives the operation.
        let alone = controller.changing.lock().await;
        controller.begin(operation.clone()).await.expect("a quorum");
        if !matches!(after, CrashAfter::Recording) {
            controller.remove_from_membership(lost).await.expect("a quorum");
        }
        if matches!(after, CrashAfter::Adding) {
            let peer = Peer {
                peer_urls: operation.peer_urls.clone(),
                becomes_voter: true,
                incarnation: operation.incarnation,
            };
            controller.add_to_membership(id, peer).await.expect("a quorum");
        }
        end(&self.leading.node).await;
        drop(alone);
        drop(controller);
        let (directory, url) = (self.leading.directory, self.leading.url);
        drop(self.leading.node);
        let plan = common::Plan {
            initial_members: Vec::new(),
            join: true,
            snapshot_count: 100_000,
            catchup: 100_000,
        };
        until("all tasks of the killed member to stop", || {
            storage::DataDir::open(directory.path()).is_ok()
        })
        .await;
        let config = common::config(&plan, directory.path(), listen_at(&url).await, &url);
        let hooks = Arc::<common::Recorder>::default();
        let node = Node::start(config, hooks.clone()).await.expect("its own directory");
        let back = Member { node, hooks, directory, url };
        let (listener, url) = self.joining_member.expect("an address");
        let joining_member = claimed(listener, url, cluster_of(&back), id).await;
        (vec![back, self.other], joining_member)
    }
}

fn controller(node: &Node) -> &Arc<Controller> {
    node.controller()
}

fn cluster_of(member: &Member) -> u64 {
    member.node.cluster_id()
}

/// Stops like a killed process, without a leadership transfer.
async fn end(node: &Node) {
    let controller = controller(node);
    controller.shared.stop_being_fatal();
    let _ = controller.shared.raft.shutdown().await;
    node.stop_tasks().await;
    controller.shared.log.close();
    controller.shared.local.machine.backend.close();
}

/// Starts the joining member with the identity that it was granted.
async fn claimed(listener: TcpListener, url: String, cluster: u64, id: u64) -> Member {
    let directory = tempfile::tempdir().expect("a temporary directory");
    std::fs::create_dir(directory.path().join("member")).expect("an empty directory");
    let identity = format!(
        "quorate identity 1\ncluster {cluster:016x}\nmember {id:016x}\nincarnation {JOINING_INCARNATION}\nlog none\nstate member\n"
    );
    let sealed = format!("{identity}checksum {:08x}\n", crc32c::crc32c(identity.as_bytes()));
    std::fs::write(directory.path().join("member/identity"), sealed).expect("writable");
    let plan = common::Plan {
        initial_members: Vec::new(),
        join: true,
        snapshot_count: 100_000,
        catchup: 100_000,
    };
    let config = common::config(&plan, directory.path(), listener, &url);
    let hooks = Arc::<common::Recorder>::default();
    let node = Node::start(config, hooks.clone()).await.expect("its own directory");
    Member { node, hooks, directory, url }
}

const JOINING_INCARNATION: Incarnation = Incarnation([8; 16]);

/// Checks that there is at most one learner or vacancy. This must hold on every member at all times.
fn check_invariants(node: &Node) {
    let membership = controller(node).shared.membership();
    let voters: Vec<u64> = membership.voter_ids().collect();
    let nodes = membership.nodes().count();
    let learners = nodes - voters.len();
    assert!(learners <= 1, "{membership}");
    assert!((2..=3).contains(&nodes), "{membership}");
}

/// A leader of release 0.3 or earlier removes a voter in two entries, and may stop after the first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joint_configuration_of_an_earlier_leader_is_completed() {
    let Fixture { leading, other, lost, .. } = Fixture::new().await;
    let controller = controller(&leading.node);
    let known = controller.shared.membership();
    let old: std::collections::BTreeSet<u64> = known.voter_ids().collect();
    let new = old.iter().copied().filter(|id| *id != lost).collect();
    let nodes: std::collections::BTreeMap<_, _> =
        known.nodes().map(|(id, peer)| (*id, peer.clone())).collect();
    let joint =
        crate::model::types::Membership::new(vec![old, new], nodes).expect("voters have nodes");
    let appending =
        controller.shared.raft.append_membership(joint, openraft::EntryPayload::Blank, []);
    appending.await.expect("both quorums");
    until("the removal", || other.node.voters() == 2 && other.node.tombstones().len() == 1).await;
}

/// Regression: the check counted the voter that the joint configuration was about to remove.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removal_during_a_joint_configuration_keeps_a_quorum() {
    let (_, mut members) = cluster(4, 100_000, 100_000).await;
    introduce(&members).await;
    let leading = leader(&members).await;
    members.swap(0, leading);
    let [leading, dead, sound, leaving] = [0, 1, 2, 3].map(|at| &members[at].node);
    let controller = controller(leading);
    let alone = controller.changing.lock().await;
    dead.kill().await;
    // The lock is fair, so the removal gets it before the task that completes a joint configuration.
    let mut removal = std::pin::pin!(leading.member_remove(sound.member_id()));
    assert!(futures::poll!(&mut removal).is_pending());
    let known = controller.shared.membership();
    let old: std::collections::BTreeSet<u64> = known.voter_ids().collect();
    let new = old.iter().copied().filter(|id| *id != leaving.member_id().0).collect();
    let nodes: std::collections::BTreeMap<_, _> =
        known.nodes().map(|(id, peer)| (*id, peer.clone())).collect();
    let joint =
        crate::model::types::Membership::new(vec![old, new], nodes).expect("voters have nodes");
    let appending =
        controller.shared.raft.append_membership(joint, openraft::EntryPayload::Blank, []);
    appending.await.expect("both quorums");
    drop(alone);
    assert_eq!(removal.await, Err(api::Error::Unhealthy));
    put(leading, "k", "v").await;
}

async fn finishes(after: CrashAfter) {
    let scene = Fixture::new().await;
    let (operation, lost) = (scene.operation(JOINING_INCARNATION), scene.lost);
    let id = operation.member;
    let (members, joining_member) = scene.crash(operation, after).await;
    until(&format!("the end of a replacement after {after:?}"), || {
        members.iter().all(|member| {
            check_invariants(&member.node);
            let votes =
                controller(&member.node).shared.membership().voter_ids().any(|voter| voter == id);
            votes && member.node.operation().is_none() && member.node.voters() == 3
        })
    })
    .await;
    put(&members[0].node, "after", "v").await;
    let buried = members[0].node.tombstones();
    assert_eq!(buried.iter().map(|gone| gone.id.0).collect::<Vec<_>>(), [lost]);
    assert_eq!(buried[0].reason, crate::RemovalReason::Replaced);
    for member in members.iter().chain([&joining_member]) {
        assert_eq!(member.hooks.fatal(), None);
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replacement_completes_after_leader_crash_following_the_record() {
    finishes(CrashAfter::Recording).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replacement_completes_after_leader_crash_following_the_removal() {
    finishes(CrashAfter::Removing).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replacement_completes_after_leader_crash_following_the_addition() {
    finishes(CrashAfter::Adding).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn next_leader_removes_an_absent_joining_member_at_the_deadline() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    let member = &members[0];
    put(&member.node, "k", "v").await;
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    drop(listener);
    let controller = controller(&member.node).clone();
    let id = controller.unused_id(std::slice::from_ref(&url));
    let operation = OpenOperation {
        incarnation: Some(JOINING_INCARNATION.0),
        peer_urls: vec![url],
        ..new_operation(OperationKind::Join, id, "new")
    };
    {
        let _alone = controller.changing.lock().await;
        controller.begin(operation.clone()).await.expect("alone");
        let step = controller.next_step(&operation);
        assert!(matches!(step, Step::Add(..)), "{step:?}");
        controller.take(&operation, step).await.expect("alone");
        until("the learner", || controller.next_step(&operation) == Step::CatchUp).await;
        // Move the deadline into the past.
        let late = OpenOperation { deadline_s: operation.started_s, ..operation.clone() };
        controller.record(Some(operation.id), Some(late.clone())).await.expect("alone");
        assert_eq!(controller.next_step(&late), Step::RollBack(id));
    }
    assert!(member.node.members().iter().any(|known| known.id.0 == id));
    until("the roll-back", || member.node.operation().is_none()).await;
    assert!(controller.shared.local.machine.is_removed(id));
    assert_eq!(member.node.members().len(), 1);
    tokio::time::timeout(Duration::from_secs(20), put(&member.node, "after", "v"))
        .await
        .expect("alone again");
    member.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn record_from_a_deposed_leader_changes_nothing() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    let member = &members[0];
    put(&member.node, "k", "v").await;
    let controller = controller(&member.node);
    let _alone = controller.changing.lock().await;
    let first = new_operation(OperationKind::Promote, 5, "first");
    let second = new_operation(OperationKind::Promote, 6, "second");
    controller.begin(first.clone()).await.expect("nothing is open");
    assert!(controller.begin(second.clone()).await.is_err(), "one at a time");
    assert!(controller.record(Some(second.id), None).await.is_err(), "not the open one");
    assert_eq!(controller.shared.open_operation(), Some(first));
    member.node.shutdown().await;
    assert!(!controller.shared.local.expects_removal.load(Ordering::Acquire));
}

/// With three live members, records an operation that removes a follower. The leader that judged it safe then stops
/// permanently.
async fn is_given_up(kind: OperationKind) {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let first = &members[leader(&members).await].node;
    until("all incarnations to be recorded", || first.incarnations_recorded() == 3).await;
    let leading = members.remove(leader(&members).await);
    let leaver = members[0].node.member_id().0;
    {
        let controller = controller(&leading.node);
        let _alone = controller.changing.lock().await;
        let (_, url) = listeners(1).await.pop().expect("an address");
        let operation = match kind {
            OperationKind::Replace => OpenOperation {
                replaces: Some(leaver),
                incarnation: Some(JOINING_INCARNATION.0),
                peer_urls: vec![url],
                ..new_operation(kind, 77, "new")
            },
            _ => new_operation(kind, leaver, "leaver"),
        };
        controller.begin(operation).await.expect("a quorum");
        until("the record everywhere", || {
            members.iter().all(|member| member.node.operation().is_some())
        })
        .await;
        end(&leading.node).await;
    }
    until(&format!("the end of a {}", kind.as_str()), || {
        members.iter().all(|member| member.node.operation().is_none())
    })
    .await;
    for member in &members {
        let after = put(&member.node, "after", "v");
        tokio::time::timeout(Duration::from_secs(20), after).await.expect("two of three");
        assert_eq!(member.node.tombstones(), []);
        assert_eq!(member.hooks.fatal(), None);
    }
    for member in &members {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inherited_replacement_keeps_a_member_that_came_back() {
    is_given_up(OperationKind::Replace).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inherited_removal_is_aborted_if_it_would_lose_quorum() {
    is_given_up(OperationKind::Remove).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joining_member_that_died_after_catching_up_is_not_promoted() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    let member = &members[0];
    put(&member.node, "k", "v").await;
    publish(&member.node, "m0").await;
    let controller = controller(&member.node).clone();
    let (listener, url) = listeners(1).await.pop().expect("an address");
    let id = controller.unused_id(std::slice::from_ref(&url));
    // The joining member is not promoted while this lock is held.
    let alone = controller.changing.lock().await;
    let peer = Peer {
        peer_urls: vec![url.clone()],
        becomes_voter: true,
        incarnation: Some(JOINING_INCARNATION.0),
    };
    controller.add_to_membership(id, peer).await.expect("alone");
    let joining_member = claimed(listener, url, cluster_of(member), id).await;
    until("all of the log", || {
        let (matching, last) = controller.shared.progress_of(id);
        matching == last
    })
    .await;
    joining_member.node.shutdown().await;
    until("silence", || controller.liveness_of(id) == Liveness::Silent).await;
    drop(alone);
    let after = async {
        for number in 0..20 {
            put(&member.node, "after", &number.to_string()).await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), after).await.expect("one of one");
    assert_eq!(member.node.voters(), 1);
    member.node.shutdown().await;
}

/// The whole machine is suspended, as in a live migration: the leader hears from no member, although none is dead.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn suspended_leader_considers_no_member_dead() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    put(&members[0].node, "k", "v").await;
    let others: Vec<u64> = controller(&members[0].node).shared.membership().voter_ids().collect();
    let mut leading = None;
    until("a leader that knows the members' liveness", || {
        let can_tell = |controller: &&Arc<Controller>| {
            let led = controller
                .shared
                .leads_since()
                .is_some_and(|at| at.elapsed() > Duration::from_secs(2));
            led && others.iter().all(|id| controller.liveness_of(*id) == Liveness::Alive)
        };
        leading = members.iter().map(|member| controller(&member.node)).find(can_tell).cloned();
        leading.is_some()
    })
    .await;
    let leading = leading.expect("a leader knows the members' liveness");
    // Block both worker threads of the runtime.
    let still = || std::thread::sleep(Duration::from_secs(4));
    let standing: Vec<_> = (0..2).map(|_| host::task::spawn(async move { still() })).collect();
    std::thread::sleep(Duration::from_millis(2_500));
    let lives: Vec<_> = others.iter().map(|id| leading.liveness_of(*id)).collect();
    assert!(!lives.contains(&Liveness::Silent), "{lives:?}");
    for still in standing {
        still.await.expect("it only sleeps");
    }
    until("everybody is known to be alive again", || {
        members.iter().map(|member| controller(&member.node)).any(|controller| {
            let mut lives = others.iter().map(|id| controller.liveness_of(*id));
            controller.shared.leads_for_certain()
                && lives.all(|liveness| liveness == Liveness::Alive)
        })
    })
    .await;
    for member in &members {
        member.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removal_that_timed_out_in_the_queue_is_not_executed() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let leading = &members[leader(&members).await];
    let other = members[(leader(&members).await + 1) % 3].node.member_id();
    let alone = controller(&leading.node).changing.lock().await;
    // A forwarded request outlives the peer that gave up on it, so it must time out too.
    let asked = tokio::time::timeout(common::PATIENCE, leading.node.member_remove(other));
    let answer = asked.await.expect("a queued removal times out with its request");
    assert!(answer.is_err(), "{answer:?}");
    drop(alone);
    // Any request that has acquired the lock by now completes before this.
    drop(controller(&leading.node).changing.lock().await);
    put(&leading.node, "after", "v").await;
    assert_eq!(leading.node.members().len(), 3);
    for member in &members {
        member.node.shutdown().await;
    }
}

/// The process is configured to bootstrap and finds no peer. An earlier one may have archived the directory, and exited
/// before it sent a join request.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_initial_member_does_not_bootstrap_a_second_cluster() {
    let first = common::found("m0").await;
    let identity = first.directory.path().join("member/identity");
    first.node.shutdown().await;
    let (directory, url) = (first.directory, first.url);
    drop(first.node);
    let retired = |directory: &std::path::Path| {
        storage::DataDir::open(directory)
            .and_then(|data| data.retire(storage::MembershipStatus::Removed))
            .is_ok()
    };
    until("the end of its process", || retired(directory.path())).await;
    let plan = common::Plan {
        initial_members: vec![("m0".to_owned(), vec![url.clone()])],
        join: false,
        snapshot_count: 100_000,
        catchup: 100_000,
    };
    for process in ["before the archiving", "after the archiving"] {
        if process == "after the archiving" {
            let data = storage::DataDir::open(directory.path()).expect("no process uses it");
            data.archive(1).expect("a removed member");
        }
        let config = common::config(&plan, directory.path(), listen_at(&url).await, &url);
        let config = common::with_seeds(config, "m0", &[]);
        let (progress, mut seen) = tokio::sync::watch::channel(crate::JoinProgress::Inspecting);
        tokio::select! {
            joined = crate::join(&config, &progress) => panic!("the process {process}: {joined:?}"),
            waiting = seen.wait_for(|now| matches!(now, crate::JoinProgress::Waiting { .. })) => {
                waiting.expect("the join keeps waiting");
            }
        }
    }
    // It does not bootstrap with etcd's flags alone either.
    let config = common::config(&plan, directory.path(), listen_at(&url).await, &url);
    match Node::start(config, Arc::<common::Recorder>::default()).await {
        Err(error) => assert!(matches!(error, crate::StartError::PreviouslyUsed { .. }), "{error}"),
        Ok(_) => panic!("the member bootstrapped again"),
    }
    assert!(!identity.exists());
}

/// The member has been removed and cannot continue. Reporting that it stays would leave it idle forever.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_stops_if_it_cannot_record_that_it_left() {
    let (_, members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    let leaver = &members[(leader(&members).await + 1) % 3];
    // The new identity is written to this path before it replaces the old one.
    let unwritable = leaver.directory.path().join("member/identity.new");
    std::fs::create_dir(unwritable).expect("a temporary directory");
    let left = leaver.node.leave().await;
    assert!(matches!(left, Err(super::LeaveError::Failed(_))), "{left:?}");
    assert!(leaver.hooks.fatal().is_some());
    for member in &members {
        member.node.shutdown().await;
    }
}

/// Regression test: all units were removed at once. Each of the last two transferred leadership to the other before
/// requesting its removal, was told that the new leader had only just been elected, and was the leader again when
/// it retried. After 400 terms both were still members. Here the other member returns leadership whenever it
/// receives it, and handles no requests in between.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_leaving_members_do_not_pass_leadership_back_and_forth() {
    let (_, mut members) = cluster(2, 100_000, 100_000).await;
    introduce(&members).await;
    let first = members.remove(leader(&members).await);
    let other = members.pop().expect("the other one");
    until("both incarnations to be recorded", || first.node.incarnations_recorded() == 2).await;
    let gives_back = async {
        let mut leadership = other.node.leadership();
        loop {
            leadership.wait_for(|now| now.is_self).await.expect("it runs");
            let _unanswered = controller(&other.node).changing.lock().await;
            controller(&other.node).shared.hand_over().await;
            leadership.wait_for(|now| !now.is_self).await.expect("it runs");
        }
    };
    let left = tokio::select! {
        left = first.node.leave() => left,
        () = gives_back => unreachable!("the loop never ends"),
    };
    assert_eq!(left, Ok(()));
    first.node.shutdown().await;
    put(&other.node, "after", "v").await;
    assert_eq!(other.node.leave().await, Err(super::LeaveError::LastVoter));
    other.node.shutdown().await;
}
