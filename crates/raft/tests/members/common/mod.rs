//! Test harness: members on loopback, and helpers to drive them.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use api::Error;
use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse, ResponseHeader};
use prost::Message;
use quorate_raft::{
    BootstrapPolicy, CallFuture, Config, Hooks, JoinProgress, JoinSettings, Node, PeerListener,
    StopReason,
};
use store::{Change, MemberId, Op, Reply};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::watch;

/// Longer than any step takes, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Hooks that record the last fatal error and count installed snapshots.
#[derive(Default)]
pub struct Recorder {
    fatal: Mutex<Option<String>>,
    replaced: AtomicU64,
}

impl Recorder {
    /// Snapshots installed.
    pub fn replaced(&self) -> u64 {
        self.replaced.load(Ordering::Relaxed)
    }

    pub fn fatal(&self) -> Option<String> {
        self.fatal.lock().expect("nobody panics here").clone()
    }
}

impl Hooks for Recorder {
    fn applied(&self, _: &[Change], _: i64) {}
    fn replaced(&self) {
        self.replaced.fetch_add(1, Ordering::Relaxed);
    }
    fn call(&self, from: MemberId, method: u8, payload: bytes::Bytes) -> CallFuture<'_> {
        let answer = format!("{from} asked {method}: {}", payload.len());
        Box::pin(std::future::ready(Ok(answer.into())))
    }
    fn fatal(&self, reason: StopReason) {
        *self.fatal.lock().expect("nobody panics here") = Some(reason.to_string());
    }
}

pub struct Member {
    pub node: Node,
    pub hooks: Arc<Recorder>,
    pub directory: TempDir,
    pub url: String,
}

#[derive(Clone)]
pub struct Plan {
    pub initial_members: Vec<(String, Vec<String>)>,
    pub join: bool,
    pub snapshot_count: u64,
    pub catchup: u64,
}

pub async fn listeners(count: usize) -> Vec<(TcpListener, String)> {
    let mut all = Vec::new();
    for _ in 0..count {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        all.push((listener, url));
    }
    all
}

/// A peer listener that accepts plaintext connections.
pub fn plain(socket: TcpListener) -> PeerListener {
    PeerListener { socket: socket.into(), door: tls::AcceptPolicy::plain(), origin_check: None }
}

/// openraft's requests in flight outlive a shutdown for a moment, and keep the stopped member's directory locked.
fn wait_until_unlocked(directory: &Path) {
    let deadline = std::time::Instant::now() + PATIENCE;
    let is_locked =
        || matches!(storage::DataDir::open(directory), Err(storage::DataDirError::InUse { .. }));
    while directory.join("member/identity").exists() && is_locked() {
        assert!(std::time::Instant::now() < deadline, "{} stays locked", directory.display());
        std::thread::sleep(Duration::from_millis(1));
    }
}

pub fn config(plan: &Plan, directory: &Path, listener: TcpListener, url: &str) -> Config {
    wait_until_unlocked(directory);
    Config {
        name: String::new(),
        data_dir: directory.to_owned(),
        peer_listeners: vec![plain(listener)],
        peer_tls: None,
        peer_local_address: None,
        advertise_peer_urls: vec![url.to_owned()],
        initial_cluster: plan.initial_members.clone(),
        initial_cluster_token: "test".to_owned(),
        bootstrap_fault: None,
        // Members are started one after the other here.
        bootstrap_policy: BootstrapPolicy::Majority,
        force_new_cluster: false,
        join_existing: plan.join,
        heartbeat_interval: Duration::from_millis(100),
        election_timeout: Duration::from_millis(1000),
        pre_vote: true,
        snapshot_count: plan.snapshot_count,
        snapshot_catchup_entries: plan.catchup,
        log_bytes_max: 256 << 20,
        max_learners: 1,
        controller_config: quorate_raft::ControllerConfig::default(),
        strict_reconfig_check: true,
        sheds_clients: true,
        placement: quorate_raft::Placement::default(),
        disk: quorate_raft::DiskSettings::default(),
        store: store::Options { value_bytes_max: u64::MAX, ..store::Options::default() },
        observers: quorate_raft::Observers::default(),
        join: None,
    }
}

/// Binds a member's previous port, for its restart.
pub async fn listen_at(url: &str) -> TcpListener {
    let address = url.trim_start_matches("http://");
    let deadline = Instant::now() + PATIENCE;
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return listener,
            Err(error) => assert!(Instant::now() < deadline, "{address}: {error}"),
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// The configuration of a member that joins automatically.
pub fn joining(
    directory: &Path,
    listener: TcpListener,
    url: &str,
    name: &str,
    seeds: &[String],
) -> Config {
    let plan =
        Plan { initial_members: Vec::new(), join: true, snapshot_count: 100_000, catchup: 100_000 };
    with_seeds(config(&plan, directory, listener, url), name, seeds)
}

/// Adds automatic joining through `seeds` to a configuration.
pub fn with_seeds(config: Config, name: &str, seeds: &[String]) -> Config {
    let seeds = seeds.to_vec();
    let seeds: quorate_raft::SeedSource = Arc::new(move || seeds.clone());
    let join = JoinSettings {
        name: name.to_owned(),
        client_urls: Vec::new(),
        seeds: seeds.clone(),
        finding: None,
        boot: quorate_raft::BootSettings::of_seeds(seeds),
    };
    Config { join: Some(join), ..config }
}

/// Joins and starts, as the agent does.
pub async fn join_and_start(config: Config, name: &str, directory: TempDir, url: String) -> Member {
    let hooks = Arc::<Recorder>::default();
    let (progress, seen) = watch::channel(JoinProgress::Inspecting);
    tokio::time::timeout(PATIENCE, quorate_raft::join(&config, &progress))
        .await
        .unwrap_or_else(|_| panic!("{name} does not join: {:?}", *seen.borrow()))
        .expect("a directory that can join");
    let node = Node::start(config, hooks.clone()).await.expect("a member");
    Member { node, hooks, directory, url }
}

/// Joins a member with a new directory and a new address to the cluster at `seeds`.
pub async fn join_new(name: &str, seeds: &[String]) -> Member {
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = joining(directory.path(), listener, &url, name, seeds);
    let member = join_and_start(config, name, directory, url).await;
    publish(&member.node, name).await;
    member
}

/// Bootstraps a self-healing single-member cluster.
pub async fn found(name: &str) -> Member {
    let (listener, url) = listeners(1).await.pop().expect("one socket");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let plan = Plan {
        initial_members: vec![(name.to_owned(), vec![url.clone()])],
        join: false,
        snapshot_count: 100_000,
        catchup: 100_000,
    };
    let config = with_seeds(config(&plan, directory.path(), listener, &url), name, &[]);
    let member = join_and_start(config, name, directory, url).await;
    publish(&member.node, name).await;
    member
}

/// Waits until `node` sees `count` voters and no open membership operation.
pub async fn settled(node: &Node, count: usize) {
    until(&format!("{count} voting members"), || {
        node.members().iter().filter(|member| !member.is_learner).count() == count
            && node.voters() == count
            && node.operation().is_none()
    })
    .await;
}

pub async fn start(plan: &Plan, listener: TcpListener, url: String) -> Member {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let config = config(plan, directory.path(), listener, &url);
    start_with(config, directory, url).await
}

/// Starts a member in its directory, as `config` says.
pub async fn start_with(config: Config, directory: TempDir, url: String) -> Member {
    let hooks = Arc::<Recorder>::default();
    let node = Node::start(config, hooks.clone()).await.expect("a fresh member starts");
    Member { node, hooks, directory, url }
}

pub async fn cluster(count: usize, snapshot_count: u64, catchup: u64) -> (Plan, Vec<Member>) {
    let sockets = listeners(count).await;
    let initial_members = sockets
        .iter()
        .enumerate()
        .map(|(number, (_, url))| (format!("m{number}"), vec![url.clone()]))
        .collect();
    let plan = Plan { initial_members, join: false, snapshot_count, catchup };
    let mut members = Vec::new();
    for (listener, url) in sockets {
        members.push(start(&plan, listener, url).await);
    }
    (plan, members)
}

pub async fn put(node: &Node, key: &str, value: &str) -> i64 {
    let request = PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        ..PutRequest::default()
    };
    let deadline = Instant::now() + PATIENCE;
    loop {
        match node.propose_op(Op::Put(request.clone())).await {
            Ok(Reply::Put(response)) => return response.header.expect("a header").revision,
            Ok(_) => panic!("a put is answered by a put"),
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
    }
}

pub async fn get(node: &Node, key: &str) -> Option<String> {
    let deadline = Instant::now() + PATIENCE;
    while let Err(error) = node.read_index().await {
        assert!(Instant::now() < deadline, "{error}");
    }
    let request = RangeRequest { key: key.to_owned().into(), ..RangeRequest::default() };
    let encoded = node.store().range(&request, &ResponseHeader::default()).expect("a valid range");
    let response = RangeResponse::decode(encoded).expect("our own bytes");
    response.kvs.first().map(|kv| String::from_utf8(kv.value.to_vec()).expect("text"))
}

pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "{what} did not happen in time");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Publishes a member's name, as the agent does at startup. Membership checks count only members that have started.
pub async fn publish(node: &Node, name: &str) {
    let attributes = store::MemberAttributes {
        member: node.member_id(),
        name: name.to_owned(),
        client_urls: Vec::new(),
    };
    let deadline = Instant::now() + PATIENCE;
    while let Err(error) = node.propose_op(Op::MemberAttributes(attributes.clone())).await {
        assert!(Instant::now() < deadline, "{error}");
    }
}

/// Writes through each member, publishes its name (`m0` and so on), and waits until all members know all names. A
/// leader that has not applied a name yet would treat that member as never started.
pub async fn introduce(members: &[Member]) {
    for (number, member) in members.iter().enumerate() {
        put(&member.node, "k", "v").await;
        publish(&member.node, &format!("m{number}")).await;
    }
    until("all names everywhere", || {
        let mut known = members.iter().flat_map(|member| member.node.members());
        known.all(|member| !member.name.is_empty())
    })
    .await;
}

/// Waits until there is a leader and returns its index.
pub async fn leader(members: &[Member]) -> usize {
    let mut leading = None;
    until("a leader", || {
        leading = members.iter().position(|member| member.node.status().is_leader);
        leading.is_some()
    })
    .await;
    leading.expect("one leads")
}

/// Whether an error only means that the leader changed, which can happen at any time on a busy machine.
pub fn is_election_error(error: &Error) -> bool {
    matches!(
        error,
        Error::LeaderChanged
            | Error::NotLeader
            | Error::Timeout
            | Error::TimeoutDueToConnectionLost
            | Error::TransferTookTooLong
    )
}

/// Retries a request until its result is not caused by a leader change.
pub async fn answered<T>(mut ask: impl AsyncFnMut() -> Result<T, Error>) -> Result<T, Error> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match ask().await {
            Err(error) if is_election_error(&error) && Instant::now() < deadline => {}
            answer => return answer,
        }
    }
}

/// Removes a member with etcd's `MemberRemove`.
pub async fn remove(node: &Node, id: MemberId) {
    let removed = answered(async || match node.member_remove(id).await {
        // An earlier attempt, whose response was lost, removed the member.
        Err(Error::MemberNotFound) if node.was_removed(id) => Ok(()),
        answer => answer,
    });
    removed.await.expect("a quorum of started members is left");
}
