//! Disks that hang in fsync.

use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

use crate::common::{Member, PATIENCE, Plan, Recorder, config, get, listeners, put, until};
use quorate_raft::{Node, Observers};
use store::{MemberId, Op};

/// An upper bound on the time to detect a hung disk, with an election timeout of 1 s.
const NOTICED_IN: Duration = Duration::from_secs(30);

/// A disk that hangs for less than this is not noticed: two election timeouts.
const NOTICED_IN_MIN: Duration = Duration::from_secs(2);

/// Maximum attempts. On a busy machine an unplanned election can invalidate one.
const ATTEMPTS_MAX: usize = 5;

/// A disk whose fsyncs can be blocked. The sync observer runs on the log's thread before the write is acknowledged.
#[derive(Clone, Default)]
struct Disk(Arc<(Mutex<bool>, Condvar)>);

impl Disk {
    fn hang(&self) {
        *self.0.0.lock().expect("nobody panics here") = true;
    }

    fn go_on(&self) {
        *self.0.0.lock().expect("nobody panics here") = false;
        self.0.1.notify_all();
    }

    fn observers(&self) -> Observers {
        let disk = self.clone();
        let held = move |_| {
            let (hangs, changed) = &*disk.0;
            let hangs = hangs.lock().expect("nobody panics here");
            drop(changed.wait_while(hangs, |hangs| *hangs).expect("nobody panics here"));
        };
        Observers { log_synced: Some(Arc::new(held)), ..Observers::default() }
    }
}

/// A disk that hangs at the end of a test would keep its member from stopping.
impl Drop for Disk {
    fn drop(&mut self) {
        self.go_on();
    }
}

async fn cluster(count: usize) -> Vec<(Member, Disk)> {
    let sockets = listeners(count).await;
    let named =
        |(number, (_, url)): (usize, &(_, String))| (format!("m{number}"), vec![url.clone()]);
    let initial_members = sockets.iter().enumerate().map(named).collect();
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let mut members = Vec::new();
    for (listener, url) in sockets {
        let disk = Disk::default();
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut config = config(&plan, directory.path(), listener, &url);
        config.observers = disk.observers();
        let hooks = Arc::<Recorder>::default();
        let node = Node::start(config, hooks.clone()).await.expect("a fresh member starts");
        members.push((Member { node, hooks, directory, url }, disk));
    }
    put(&members[0].0.node, "first", "1").await;
    members
}

async fn leader(members: &[(Member, Disk)]) -> usize {
    let mut leading = None;
    until("a leader", || {
        leading = members.iter().position(|(member, _)| member.node.status().is_leader);
        leading.is_some()
    })
    .await;
    leading.expect("one leads")
}

async fn stop(members: Vec<(Member, Disk)>) {
    for (member, disk) in members {
        disk.go_on();
        member.node.shutdown().await;
    }
}

/// Starts a write through the member without waiting for its outcome.
fn write_in_the_background(node: &Node) {
    let node = node.clone();
    let request = api::etcdserverpb::PutRequest { key: "b".into(), ..Default::default() };
    tokio::spawn(async move { node.propose_op(Op::Put(request)).await });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_hung_disk_transfers_leadership_without_waiting_for_it() {
    let members = cluster(3).await;
    let old = stall_until_transfer(&members).await;
    let (other, _) = &members[(old + 1) % 3];
    // The majority writes, with one disk still hanging.
    tokio::time::timeout(NOTICED_IN, put(&other.node, "k", "v")).await.expect("two are enough");
    assert_eq!(get(&other.node, "k").await.as_deref(), Some("v"));

    members[old].1.go_on();
    until("the old leader to follow", || {
        let node = &members[old].0.node;
        node.store().current_revision() == other.node.store().current_revision()
            && !node.status().is_leader
    })
    .await;
    stop(members).await;
}

/// Hangs the leader's disk until that causes a leadership transfer, and returns the former leader's index.
async fn stall_until_transfer(members: &[(Member, Disk)]) -> usize {
    for _ in 0..ATTEMPTS_MAX {
        let old = leader(members).await;
        let ((member, disk), (other, _)) = (&members[old], &members[(old + 1) % 3]);
        disk.hang();
        write_in_the_background(&member.node);
        until("another leader", || {
            let leader = other.node.status().leader;
            leader.is_some_and(|leader| leader != member.node.member_id())
        })
        .await;
        let stalls = member.node.disk_stalls();
        if stalls > 0 {
            assert_eq!(stalls, 1);
            return old;
        }
        disk.go_on();
        until("the old leader to follow", || !member.node.status().is_leader).await;
    }
    panic!("the hung disk caused no leadership transfer");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_a_hung_disk_is_not_elected_and_does_not_block_writes() {
    let members = cluster(3).await;
    let hanging = (leader(&members).await + 1) % 3;
    let target: MemberId = members[hanging].0.node.member_id();
    members[hanging].1.hang();
    let deadline = Instant::now() + PATIENCE;
    let first = loop {
        let first = leader(&members).await;
        // The target has the whole log and is told to start an election, but cannot persist its own vote.
        match members[first].0.node.move_leader(target).await {
            // Another member was elected first.
            Err(api::Error::NotLeader) if Instant::now() < deadline => {}
            outcome => {
                assert_eq!(outcome, Err(api::Error::TransferTookTooLong));
                break first;
            }
        }
    };
    // A leader accepts no proposals after starting a transfer. It must not stay in that state.
    let writer = &members[first].0.node;
    tokio::time::timeout(NOTICED_IN, put(writer, "k", "v")).await.expect("two are enough");
    assert_ne!(writer.status().leader, Some(target));
    stop(members).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_with_a_slow_but_working_disk_keeps_leadership() {
    let members = cluster(3).await;
    for _ in 0..ATTEMPTS_MAX {
        let leading = leader(&members).await;
        let (member, disk) = &members[leading];
        let (term, stalls) = (member.node.status().term, member.node.disk_stalls());
        if slows_down(member, disk).await < NOTICED_IN_MIN {
            assert_eq!(member.node.disk_stalls(), stalls);
            if member.node.status().term == term {
                return stop(members).await;
            }
        }
    }
    panic!("a slow disk caused a leadership transfer");
}

/// Blocks the disk briefly and repeatedly, in total for longer than the stall timeout. Returns the slowest write's
/// duration.
async fn slows_down(member: &Member, disk: &Disk) -> Duration {
    let mut slowest = Duration::ZERO;
    for round in 0..12 {
        let began = Instant::now();
        disk.hang();
        write_in_the_background(&member.node);
        tokio::time::sleep(Duration::from_millis(200)).await;
        disk.go_on();
        put(&member.node, "k", &round.to_string()).await;
        slowest = slowest.max(began.elapsed());
    }
    slowest
}
