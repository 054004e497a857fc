//! A firewall restarts and forgets the connections between two members. An idle one still looks open to
//! the member that dialled it.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use quorate_raft::Node;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::common::{Member, Plan, config, get, listeners, publish, put, start_with, until};

/// After two election timeouts without a response, the next failed echo makes a peer count as unreachable.
const UNREACHABLE_AFTER: Duration = Duration::from_secs(2);

/// So many failed dials include one for an echo: echoes are 250 ms apart, and other dials at least 50 ms.
const DIALS_WITH_AN_ECHO: usize = 10;

/// What a [`Firewall`] has kept from its member.
#[derive(Default)]
struct Blocked {
    dials: usize,
    /// The data that arrived on forgotten connections after the outage.
    data: Vec<u8>,
}

/// A proxy in front of a member's port. During an outage it closes each connection that is new or carries data.
/// Afterwards it silently drops the data of the connections that were idle.
struct Firewall {
    /// The peer URL of the member behind it.
    url: String,
    blocked: Arc<Mutex<Blocked>>,
    member_socket: Option<TcpListener>,
    _serving: JoinSet<()>,
}

impl Firewall {
    async fn start(outage: watch::Receiver<bool>) -> Self {
        let mut sockets = listeners(2).await;
        let (front, url) = sockets.remove(0);
        let (member_socket, member_url) = sockets.remove(0);
        let to = member_url.trim_start_matches("http://").to_owned();
        let blocked = Arc::<Mutex<Blocked>>::default();
        let (mut serving, record) = (JoinSet::new(), blocked.clone());
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((from, _)) = front.accept().await {
                if *outage.borrow() {
                    record.lock().expect("nobody panics here").dials += 1;
                    continue;
                }
                connections.spawn(pass_on(from, to.clone(), outage.clone(), record.clone()));
            }
        });
        Self { url, blocked, member_socket: Some(member_socket), _serving: serving }
    }

    async fn start_member(&mut self, plan: &Plan) -> Member {
        let socket = self.member_socket.take().expect("one member per firewall");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let config = config(plan, directory.path(), socket, &self.url);
        start_with(config, directory, self.url.clone()).await
    }

    fn blocked_dials(&self) -> usize {
        self.blocked.lock().expect("nobody panics here").dials
    }

    fn has_dropped(&self, text: &str) -> bool {
        let blocked = self.blocked.lock().expect("nobody panics here");
        String::from_utf8_lossy(&blocked.data).contains(text)
    }
}

async fn pass_on(
    mut from: TcpStream,
    to: String,
    mut outage: watch::Receiver<bool>,
    blocked: Arc<Mutex<Blocked>>,
) {
    let passing = async {
        let mut to = TcpStream::connect(to).await?;
        tokio::io::copy_bidirectional(&mut from, &mut to).await
    };
    tokio::select! {
        _ = passing => return,
        _ = outage.wait_for(|has_begun| *has_begun) => {}
    }
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = from.read(&mut buffer).await {
        if *outage.borrow() {
            return;
        }
        blocked.lock().expect("nobody panics here").data.extend(&buffer[..length]);
    }
}

fn answered_echoes(node: &Node) -> u64 {
    node.peer_stats().iter().map(|peer| peer.round_trips.count()).sum()
}

/// The second member is a learner, so that the outage causes no election.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_after_an_outage_avoids_the_forgotten_connection() {
    let outage = watch::Sender::new(false);
    let mut at_leader = Firewall::start(outage.subscribe()).await;
    let mut at_learner = Firewall::start(outage.subscribe()).await;
    let initial_members = vec![("m0".to_owned(), vec![at_leader.url.clone()])];
    let plan = Plan { initial_members, join: false, snapshot_count: 100_000, catchup: 100_000 };
    let leader = at_leader.start_member(&plan).await;
    publish(&leader.node, "m0").await;
    leader.node.member_add(vec![at_learner.url.clone()], true).await.expect("a learner");
    let learner = at_learner.start_member(&Plan { join: true, ..plan }).await;
    // Until the learner knows the leader's address, it has the leader open the connection for its proposals.
    until("contact with the leader", || answered_echoes(&learner.node) >= 2).await;
    put(&learner.node, "k", "before the outage").await;

    outage.send_replace(true);
    until("a failed dial", || at_leader.blocked_dials() > 0).await;
    let failed_at = Instant::now();
    until("a long outage", || failed_at.elapsed() >= UNREACHABLE_AFTER).await;
    let dials = at_leader.blocked_dials();
    until("a failed echo", || at_leader.blocked_dials() >= dials + DIALS_WITH_AN_ECHO).await;
    let before = answered_echoes(&learner.node);
    outage.send_replace(false);
    // The second echo shows that the learner has acted on the first.
    until("the leader's return", || answered_echoes(&learner.node) >= before + 2).await;

    put(&learner.node, "k", "after the outage").await;
    assert!(!at_leader.has_dropped("after the outage"), "the write waited on a dead connection");
    assert_eq!(get(&leader.node, "k").await.as_deref(), Some("after the outage"));
}
