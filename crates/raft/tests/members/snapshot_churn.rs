//! Sustained writes on few cores, followers that fall behind, a log that keeps nothing, snapshots all the time.
//!
//! Each follower in turn is partitioned until it needs a snapshot, and again while it catches up. Leadership is
//! transferred in between, so that a new leader sends entries and a snapshot during an installation.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::common::{Member, PATIENCE, Plan, config, get, listeners, put, start_with, until};
use api::etcdserverpb::PutRequest;
use quorate_raft::Node;
use store::Op;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

const WRITERS: usize = 16;
const VALUE_BYTES: usize = 1 << 10;
/// Entries between two snapshots; none is kept behind one.
const SNAPSHOT_ENTRIES: u64 = 50;
/// Minimum and maximum rounds. A round with an unplanned election installs no snapshot, and how many of those occur
/// depends on the machine's load.
const ROUNDS_MIN: usize = 3;
const ROUNDS_MAX: usize = 12;
/// The minimum number of snapshots that followers must have installed.
const REPLACED_MIN: u64 = 2;

/// Selects the member that is partitioned, in both directions.
type Cut = watch::Sender<Option<u64>>;

/// The length of a connection's opening bytes, up to the IDs of both ends: preface, header and handshake. See
/// docs/design/formats/peer.md.
const OPENING_BYTES: usize = 65;
const FROM_AT: usize = 33;
const TO_AT: usize = 57;

/// A proxy in front of a member that drops traffic from and to the partitioned member.
async fn forward_all(listener: TcpListener, target: String, cut: watch::Receiver<Option<u64>>) {
    while let Ok((from, _)) = listener.accept().await {
        tokio::spawn(forward(from, target.clone(), cut.clone()));
    }
}

async fn forward(
    mut from: TcpStream,
    target: String,
    mut cut: watch::Receiver<Option<u64>>,
) -> io::Result<()> {
    let mut opening = [0; OPENING_BYTES];
    from.read_exact(&mut opening).await?;
    let id = |at: usize| opening[at..at + 8].try_into().map(u64::from_le_bytes).ok();
    let ends = [id(FROM_AT), id(TO_AT)];
    let mut to = TcpStream::connect(target).await?;
    to.write_all(&opening).await?;
    tokio::select! {
        biased;
        _ = cut.wait_for(|cut| cut.is_some() && ends.contains(cut)) => {}
        _ = tokio::io::copy_bidirectional(&mut from, &mut to) => {}
    }
    Ok(())
}

/// Three members that reach each other through proxies only.
async fn cluster() -> (Vec<Member>, Cut) {
    let (sockets, fronts) = (listeners(3).await, listeners(3).await);
    let initial_members = fronts.iter().enumerate();
    let initial_members =
        initial_members.map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]));
    let (join, snapshot_count) = (false, SNAPSHOT_ENTRIES);
    let plan =
        Plan { initial_members: initial_members.collect(), join, snapshot_count, catchup: 0 };
    let (cut, mut members) = (Cut::new(None), Vec::new());
    for ((listener, target), (front, url)) in sockets.into_iter().zip(fronts) {
        let target = target.trim_start_matches("http://").to_owned();
        tokio::spawn(forward_all(front, target, cut.subscribe()));
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = config(&plan, directory.path(), listener, &url);
        members.push(start_with(config, directory, url).await);
    }
    (members, cut)
}

/// Writes sequentially to one key until told to stop, and returns the number of the last acknowledged write.
async fn write(node: Node, writer: usize, stop: Arc<AtomicBool>, done: Arc<AtomicU64>) -> u64 {
    let (mut acknowledged, mut number) = (0, 0);
    while !stop.load(Ordering::Relaxed) {
        number += 1;
        let request = PutRequest {
            key: format!("writer-{writer}").into(),
            value: format!("{number:0VALUE_BYTES$}").into(),
            ..PutRequest::default()
        };
        // After an error the outcome of the write is unknown.
        if node.propose_op(Op::Put(request)).await.is_ok() {
            acknowledged = number;
            done.fetch_add(1, Ordering::Relaxed);
        }
    }
    acknowledged
}

fn leader(members: &[Member]) -> Option<usize> {
    members.iter().position(|member| member.node.status().is_leader)
}

/// The last purged index of a member's log.
fn purged(member: &Member) -> u64 {
    member.node.log().state().0.map_or(0, |purged| purged.index)
}

async fn pass(pause: Duration) {
    let begin = Instant::now();
    until("the passing of time", || begin.elapsed() > pause).await;
}

/// Partitions a follower until the log is purged past it, partitions it again while it catches up, and waits until
/// it has caught up.
async fn disturb(members: &[Member], cut: &Cut, round: usize) {
    until("a leader", || leader(members).is_some()).await;
    let leading = leader(members).unwrap_or_default();
    let follower = (leading + 1 + round % 2) % 3;
    let away = Some(members[follower].node.member_id().0);
    let last = members[follower].node.log().state().1.map_or(0, |last| last.index);
    cut.send_replace(away);
    until("a purge past the follower", || {
        purged(&members[leading]) > last + SNAPSHOT_ENTRIES || leader(members) != Some(leading)
    })
    .await;
    for pause in [20, 60] {
        cut.send_replace(None);
        pass(Duration::from_millis(pause)).await;
        cut.send_replace(away);
        pass(Duration::from_millis(pause)).await;
    }
    cut.send_replace(None);
    let other = members[3 - leading - follower].node.member_id();
    // This fails if the follower has become the leader meanwhile.
    let _ = members[leading].node.move_leader(other).await;
    let goal = members[leading].node.status().applied_index;
    until("catching up", || members[follower].node.status().applied_index >= goal).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lagging_followers_and_aggressive_purging_lose_no_member_and_no_write() {
    let (members, cut) = cluster().await;
    put(&members[0].node, "first", "write").await;
    let (stop, done) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let node = members[writer % 3].node.clone();
            tokio::spawn(write(node, writer, stop.clone(), done.clone()))
        })
        .collect();
    let replaced = || members.iter().map(|member| member.hooks.replaced()).sum::<u64>();
    let mut round = 0;
    while round < ROUNDS_MIN || (round < ROUNDS_MAX && replaced() < REPLACED_MIN) {
        disturb(&members, &cut, round).await;
        round += 1;
    }
    // However slow the machine is, every round ran under load and enough writes were made.
    until("a sustained load", || done.load(Ordering::Relaxed) > 20 * SNAPSHOT_ENTRIES).await;
    stop.store(true, Ordering::Relaxed);
    let mut acknowledged = Vec::new();
    for writer in writers {
        acknowledged.push(writer.await.expect("no panic"));
    }
    assert!(replaced() >= REPLACED_MIN, "{} snapshots in {round} rounds", replaced());
    for member in &members {
        assert_eq!(member.hooks.fatal(), None);
        for (writer, acknowledged) in acknowledged.iter().enumerate() {
            let found = get(&member.node, &format!("writer-{writer}")).await;
            let found: u64 = found.map_or(0, |value| value.parse().expect("a number"));
            assert!(found >= *acknowledged, "writer {writer}: {found} < {acknowledged}");
        }
    }
    same_everywhere(&members).await;
    for member in &members {
        member.node.shutdown().await;
    }
}

async fn same_everywhere(members: &[Member]) {
    let revision = members[0].node.store().current_revision();
    let deadline = Instant::now() + PATIENCE;
    let hash = |member: &Member| {
        tokio::task::block_in_place(|| member.node.store().hash_kv(revision)).expect("readable")
    };
    for member in members {
        while member.node.store().current_revision() < revision {
            assert!(Instant::now() < deadline, "a member does not catch up");
            tokio::task::yield_now().await;
        }
        assert_eq!(hash(member), hash(&members[0]));
    }
}
