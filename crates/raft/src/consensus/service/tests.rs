//! Real members in one process, whose writer threads are held as a hanging disk would hold them. They show that the
//! sampler, the guard and the checks are connected. The judge's rules have traces.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use api::Error;
use api::etcdserverpb::PutRequest;
use bytes::Bytes;
use host::memory::Buffer;
use store::{Command, Op};

use crate::Node;
use crate::consensus::group_commit::Proposal;
use crate::harness::{Member, answered, cluster, introduce, leader, put, remove, until};

/// Holds a writer thread until it is dropped.
struct Hang(#[expect(dead_code, reason = "dropping it ends the hang")] mpsc::Sender<()>);

fn hang_log(node: &Node) -> Hang {
    let (release, held) = mpsc::channel();
    node.log().append(Vec::new(), Box::new(move |_| held.recv().unwrap_or_default()));
    Hang(release)
}

fn hang_database(node: &Node) -> Hang {
    let (release, held) = mpsc::channel();
    node.backend().flush(Box::new(move |_| held.recv().unwrap_or_default()));
    Hang(release)
}

/// Three members that serve, the leader first.
async fn serving_cluster() -> Vec<Member> {
    let (_, mut members) = cluster(3, 100_000, 100_000).await;
    introduce(&members).await;
    for member in &members {
        member.node.restrict(crate::Restriction::NotCaughtUp, false);
    }
    until("all serve", || members.iter().all(|it| it.node.condition().serves)).await;
    let leading = leader(&members).await;
    members.swap(0, leading);
    members
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_with_a_hung_log_sheds_its_clients_until_the_disk_is_back() {
    let members = serving_cluster().await;
    let [leading, sick] = [0, 1].map(|at| &members[at].node);
    let hang = hang_log(sick);
    answered(async || leading.check_commit().await).await.expect("two of three disks work");
    until("it sheds", || sick.is_shedding()).await;
    assert!(sick.check_disks().await.is_log_stalled);
    let is_known = || leading.peer_condition(sick.member_id()).is_some_and(|it| it.is_log_stalled);
    until("the leader knows", is_known).await;

    drop(hang);
    until("it serves again", || sick.condition().serves).await;
    put(sick, "k", "v").await;
    assert_eq!([leading.times_shed(), sick.times_shed()], [0, 1]);
}

/// Regression: a client that knew only this member could not renew its lease.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn former_leader_with_a_hung_log_reaches_its_successor() {
    let members = serving_cluster().await;
    let sick = &members[0].node;
    let hang = hang_log(sick);
    // The followers' disks commit the entry.
    let _ = sick.check_commit().await;
    until("another member leads", || sick.hears_of_leader()).await;
    until("it has no leader", || sick.shared().leadership.borrow().leader.is_none()).await;
    answered(async || sick.call_leader(7, "abc".into()).await).await.expect("the successor");

    drop(hang);
    until("it serves again", || sick.condition().serves).await;
    put(sick, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_hung_log_bounds_the_entries_in_its_memory() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    let node = &members[leader(&members).await].node;
    put(node, "k", "v").await;
    let shared = node.shared();
    let hang = hang_log(node);
    let value = Bytes::from(vec![b'v'; 1 << 20]);
    let bytes_max = Buffer::UnsyncedEntries.bytes() as u64;
    let is_refused = Arc::new(AtomicBool::new(false));
    while !is_refused.load(Relaxed) {
        let before = shared.write_progress.unsynced_bytes();
        assert!(before <= bytes_max + (2 << 20), "{before} bytes wait for the disk");
        let request = PutRequest { key: "k".into(), value: value.clone(), ..PutRequest::default() };
        let command = Command::new(shared.local.machine.waiters.next_id(), Op::Put(request));
        let refused = is_refused.clone();
        let refuse = Box::new(move || refused.store(true, Relaxed));
        let proposal = Proposal {
            command,
            term: shared.leadership.borrow().term,
            is_leaders_decision: false,
            refuse,
        };
        shared.group_commit.propose(proposal).await.expect("queued");
        let is_appended = || shared.write_progress.unsynced_bytes() > before + value.len() as u64;
        until("an append or a refusal", || is_appended() || is_refused.load(Relaxed)).await;
    }
    assert!(shared.write_progress.unsynced_bytes() > bytes_max);

    drop(hang);
    put(node, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_hung_database_transfers_leadership() {
    let members = serving_cluster().await;
    let sick = &members[0].node;
    let _hang = hang_database(sick);
    until("it is stalled", || sick.condition().is_database_stalled).await;
    until("another member leads", || members[1..].iter().any(|it| it.node.status().is_leader))
        .await;
    until("it sheds", || sick.is_shedding()).await;
    put(&members[1].node, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_that_applies_nothing_lags_and_sheds() {
    let members = serving_cluster().await;
    let sick = &members[1].node;
    let blocked = sick.shared().local.machine.block_applying();
    put(&members[0].node, "k", "v").await;
    until("it lags and sheds", || sick.condition().is_lagging && sick.is_shedding()).await;
    drop(blocked);
    until("it serves again", || sick.condition().serves).await;
    put(sick, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_sick_voter_is_removed_beside_a_disk_that_hangs_unnoticed() {
    for hang in [hang_log, hang_database] {
        let members = serving_cluster().await;
        let [leading, sick, sound] = [0, 1, 2].map(|at| &members[at].node);
        let _hang = hang(sick);
        let removal = answered(async || leading.member_remove(sound.member_id()).await).await;
        assert_eq!(removal, Err(Error::Unhealthy));
        remove(leading, sick.member_id()).await;
        put(leading, "k", "v").await;
    }
}

/// Regression: a lost connection was taken for the error of a release that has no disk check.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_connection_does_not_hide_a_hung_database_from_a_removal() {
    let members = serving_cluster().await;
    let [leading, sick, sound] = [0, 1, 2].map(|at| &members[at].node);
    let _hang = hang_database(sick);
    let link = leading.shared().pool.requests(sick.member_id().0);
    let lose_connections = async {
        let mut ticks = tokio::time::interval(Duration::from_millis(50));
        loop {
            // No connection has received data since a time in the future.
            link.give_up_if_silent(ticks.tick().await + Duration::from_secs(3600)).await;
        }
    };
    let removal = tokio::select! {
        removal = answered(async || leading.member_remove(sound.member_id()).await) => removal,
        () = lose_connections => unreachable!("the loop has no end"),
    };
    assert_eq!(removal, Err(Error::Unhealthy));
}

/// Regression: a voter with fsyncs of 2 s counted as impaired if a health check had just asked for one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_before_a_removal_accepts_the_sync_of_a_health_check() {
    let members = serving_cluster().await;
    let voter = &members[1].node;
    let earlier_write = hang_database(voter);
    // The futures are first polled in this order.
    let (_, hang, condition, ()) = futures::future::join4(
        voter.shared().check_disks(),
        async { hang_database(voter) },
        voter.shared().check_before_removal(),
        async { drop(earlier_write) },
    )
    .await;
    assert!(!condition.is_impaired());

    drop(hang);
    put(voter, "k", "v").await;
}

/// A commit that only reaches the page cache also ends on a disk whose syncs hang.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn earlier_write_does_not_hide_a_hung_database_from_a_removal() {
    let members = serving_cluster().await;
    let sick = &members[1].node;
    let earlier_write = hang_database(sick);
    let hang = hang_database(sick);
    let checking = sick.shared().check_before_removal();
    let (condition, ()) = futures::future::join(checking, async { drop(earlier_write) }).await;
    assert!(condition.is_impaired());

    drop(hang);
    until("it serves again", || sick.condition().serves && !sick.is_shedding()).await;
    put(sick, "k", "v").await;
}

/// Two syncs in a row would outlast the check on a disk that is only slow.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_before_a_removal_waits_for_one_sync() {
    let members = serving_cluster().await;
    let voter = &members[1].node;
    let earlier_write = hang_database(voter);
    let hang_after_one_sync = async {
        let hang = hang_database(voter);
        drop(earlier_write);
        hang
    };
    let checking = voter.shared().check_before_removal();
    let (condition, hang) = futures::future::join(checking, hang_after_one_sync).await;
    assert!(!condition.is_impaired());

    drop(hang);
    put(voter, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_voter_is_removed_beside_an_impaired_one() {
    let members = serving_cluster().await;
    let [leading, sick, dead] = [0, 1, 2].map(|at| &members[at].node);
    let _hang = hang_database(sick);
    dead.kill().await;
    until("it is stalled", || sick.condition().is_database_stalled).await;
    remove(leading, dead.member_id()).await;
    put(leading, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_member_finds_its_hung_disk_and_keeps_its_clients() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    introduce(&members).await;
    let node = &members[0].node;
    node.restrict(crate::Restriction::NotCaughtUp, false);
    until("it serves", || node.condition().serves).await;
    let hang = hang_log(node);
    assert_eq!(node.check_commit().await, Err(Error::Timeout));
    until("it is stalled", || node.condition().is_log_stalled).await;
    assert!(!node.is_shedding());
    drop(hang);
    until("it serves again", || node.condition().serves).await;
    put(node, "k", "v").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_checks_share_one_entry() {
    let (_, members) = cluster(1, 100_000, 100_000).await;
    introduce(&members).await;
    let node = &members[0].node;
    put(node, "k", "v").await;
    let (before, revision) = (node.status().applied_index, node.store().current_revision());
    let checks = futures::future::join_all((0..100).map(|_| node.check_commit())).await;
    assert!(checks.iter().all(Result::is_ok));
    assert_eq!(node.status().applied_index, before + 1);
    assert_eq!(node.store().current_revision(), revision);
}
