//! One-way partitions: packets to a member's port are dropped, while that member still reaches the others.

use std::time::Duration;

use crate::common::{Member, Plan, config, get, leader, listeners, put, start_with, until};
use api::etcdserverpb::PutRequest;
use store::Op;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The number of concurrent writes.
const WRITES: i64 = 200;

/// A proxy in front of a member's port. While it is cut, it silently drops all traffic.
struct Relay {
    is_cut: watch::Sender<bool>,
    _serving: JoinSet<()>,
}

impl Relay {
    fn start(socket: TcpListener, to: String) -> Self {
        let is_cut = watch::Sender::new(false);
        let cut = is_cut.subscribe();
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((from, _)) = socket.accept().await {
                connections.spawn(pass_on(from, to.clone(), cut.clone()));
            }
        });
        Self { is_cut, _serving: serving }
    }
}

/// A connection that was cut never recovers, like a TCP connection whose retransmissions back off.
async fn pass_on(mut from: TcpStream, to: String, mut cut: watch::Receiver<bool>) {
    let passing = async {
        let mut to = TcpStream::connect(to).await?;
        tokio::io::copy_bidirectional(&mut from, &mut to).await
    };
    tokio::select! {
        _ = passing => return,
        _ = cut.wait_for(|is_cut| *is_cut) => {}
    }
    // Both ends stay open and receive nothing more.
    std::future::pending().await
}

/// Three members, each behind its relay.
async fn relayed() -> (Vec<Member>, Vec<Relay>) {
    let (sockets, fronts) = (listeners(3).await, listeners(3).await);
    let initial_members = fronts.iter().enumerate();
    let initial_members =
        initial_members.map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]));
    let (snapshot_count, catchup) = (100_000, 100_000);
    let plan =
        Plan { initial_members: initial_members.collect(), join: false, snapshot_count, catchup };
    let (mut members, mut relays) = (Vec::new(), Vec::new());
    for ((socket, to), (front, url)) in sockets.into_iter().zip(fronts) {
        relays.push(Relay::start(front, to.trim_start_matches("http://").to_owned()));
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = config(&plan, directory.path(), socket, &url);
        members.push(start_with(config, directory, url).await);
    }
    for member in &members {
        put(&member.node, "k", "v").await;
    }
    (members, relays)
}

fn cut_all(relays: &[Relay], is_cut: bool) {
    for relay in relays {
        relay.is_cut.send_replace(is_cut);
    }
}

/// Regression test: such a leader kept its leadership through its own heartbeats, and no other member could write.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_members_write_while_the_leaders_port_is_closed() {
    let (members, relays) = relayed().await;
    let leading = leader(&members).await;
    relays[leading].is_cut.send_replace(true);
    for (number, member) in members.iter().enumerate() {
        put(&member.node, "k", &number.to_string()).await;
        assert_eq!(get(&member.node, "k").await, Some(number.to_string()));
    }
}

/// Regression test: a proposal in flight to the closed port waited until its client timed out, and was never
/// retried.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_in_flight_to_a_closed_port_is_applied_once() {
    let (members, relays) = relayed().await;
    let leading = leader(&members).await;
    let follower = &members[(leading + 1) % members.len()].node;
    put(follower, "k", "v").await;
    let before = follower.store().current_revision();
    let mut writes = JoinSet::new();
    for number in 0..WRITES {
        if number == WRITES / 2 {
            relays[leading].is_cut.send_replace(true);
        }
        let (key, value) = (number.to_string().into(), "v".into());
        let request = PutRequest { key, value, ..PutRequest::default() };
        let node = follower.clone();
        writes.spawn(async move { node.propose_op(Op::Put(request)).await });
        tokio::task::yield_now().await;
    }
    for outcome in writes.join_all().await {
        outcome.expect("written in time");
    }
    assert_eq!(follower.store().current_revision() - before, WRITES);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_with_a_closed_port_still_receives_writes() {
    let (members, relays) = relayed().await;
    let leading = leader(&members).await;
    let following = (leading + 1) % members.len();
    relays[following].is_cut.send_replace(true);
    put(&members[leading].node, "k", "new").await;
    let applied = members[leading].node.status().applied_index;
    let follower = &members[following].node;
    until("the write on the follower", || follower.status().applied_index >= applied).await;
    put(follower, "k", "newer").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_resume_after_the_partition_heals() {
    let (members, relays) = relayed().await;
    // Partition all members from each other.
    cut_all(&relays, true);
    let is_lost = |member: &Member| member.node.status().leader.is_none();
    until("the loss of the leader", || members.iter().all(is_lost)).await;
    cut_all(&relays, false);
    for member in &members {
        let written = tokio::time::timeout(Duration::from_secs(60), put(&member.node, "k", "w"));
        written.await.expect("writes resume");
    }
}
