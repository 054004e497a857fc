//! Clients that use the cluster through its gRPC API throughout a run, and record what they see.
//!
//! They run on a machine of their own, which reaches every server, also across a partition.

mod balancer;
mod compaction;
mod fault_load;
pub mod fill;
mod final_state;
pub mod findings;
mod go_client;
mod grpc;
pub mod held;
mod keys;
mod lease_record;
mod leases;
mod linearizable;
mod mix;
mod model;
mod optional;
mod probes;
pub mod record;
mod watcher;

use std::cell::{Cell, RefCell};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use api::etcdserverpb::PutRequest;
use tokio::time::sleep;

pub use self::final_state::{KEY_RULE, WATCH_RULE};
pub use self::go_client::{FailedWrite, GoClient, GoClients, WRITE_TIMEOUT};
use self::grpc::Connection;
pub use self::grpc::is_unprocessed;
pub use self::keys::WRITTEN_ONCE;
pub use self::probes::{Endpoint, PROBE_TIMEOUT, Responses};
use self::record::Record;
use crate::cluster::{CLIENT_PORT, Cluster};
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::{CLIENT_MACHINE as MACHINE, Interface, MachineId, Network};
use crate::machine::process::{Hardware, Process};
use crate::server::Role;
use crate::setup::pick;

const KEY_CLIENTS: usize = 3;
const LEASE_CLIENTS: usize = 2;
const WATCHERS: usize = 2;

/// The number of the key client whose timeout the seed chooses.
const PATIENT_CLIENT: usize = 100;

/// The request timeouts from which the seed chooses, in seconds. Most outlast a member's own timeouts.
const REQUEST_TIMEOUTS_S: [u64; 4] = [4, 12, 30, 60];

/// The numbers of the model's clients from which the seed chooses.
const MODEL_KV_CLIENTS: [usize; 3] = [1, 2, 2];
const MODEL_WATCH_CLIENTS: [usize; 3] = [1, 1, 2];

/// The clients that the seed adds work in bursts, with lulls of the same length between them. A steady load would
/// hide a missed wakeup, and cost more CPU time.
const BURST_MAX_S: f64 = 20.0;

const RECONNECT_PAUSE: Duration = Duration::from_millis(200);

pub struct Clients {
    process: Process,
    shared: Rc<Shared>,
}

struct Shared {
    network: Network,
    /// The servers to connect to.
    servers: RefCell<Vec<MachineId>>,
    record: RefCell<Record>,
    watchers: [watcher::Position; WATCHERS],
    /// While true, no client sends a write.
    is_read_only: Cell<bool>,
    /// The end of the last lull.
    lull_until: Cell<Duration>,
}

impl Clients {
    pub fn start(cluster: &Cluster) -> Self {
        let network = cluster.network.clone();
        let interface =
            Interface { ip: Ipv4Addr::new(10, 1, 0, 1).into(), is_up: true, delay: Duration::ZERO };
        network.lock().interfaces.insert(MACHINE, interface);
        let process = Process::new(Hardware::new(MACHINE, network.clone()), Default::default());
        let (servers, record, watchers, is_read_only, lull_until) = Default::default();
        let clients = Self {
            process,
            shared: Rc::new(Shared {
                network,
                servers,
                record,
                watchers,
                is_read_only,
                lull_until,
            }),
        };
        clients.follow(cluster);
        let shared = || clients.shared.clone();
        (0..KEY_CLIENTS)
            .for_each(|number| drop(clients.process.spawn(keys::run(shared(), number))));
        (0..LEASE_CLIENTS).for_each(|number| {
            drop(clients.process.spawn(leases::run(shared(), KEY_CLIENTS + number)))
        });
        drop(clients.process.spawn(leases::abandon(shared(), KEY_CLIENTS + LEASE_CLIENTS)));
        (0..WATCHERS)
            .for_each(|number| drop(clients.process.spawn(watcher::run(shared(), number))));
        clients
    }

    /// Adds the clients that the seed configures. The others keep their short timeout, because the availability rule
    /// needs clients that leave a silent member.
    pub fn add_random_clients(&self) {
        let shared = || self.shared.clone();
        let timeout = || Duration::from_secs(pick(&REQUEST_TIMEOUTS_S));
        drop(self.process.spawn(keys::run_with_timeout(shared(), PATIENT_CLIENT, timeout())));
        drop(self.process.spawn(shared().alternate_load()));
        drop(self.process.spawn(linearizable::run(shared())));
        for _ in 0..pick(&MODEL_KV_CLIENTS) {
            drop(self.process.spawn(model::kv_client::run(shared(), timeout())));
        }
        for _ in 0..pick(&MODEL_WATCH_CLIENTS) {
            drop(self.process.spawn(model::watch_client::run(shared())));
        }
    }

    /// Learns which servers exist. Like a load balancer, the clients do not know which of them are copies.
    pub fn follow(&self, cluster: &Cluster) {
        let present =
            (0..cluster.servers.len()).filter(|id| cluster.servers[*id].role != Role::Retired);
        self.shared.servers.replace(present.collect());
        held::observe(cluster);
    }

    pub fn tick(&mut self) {
        self.process.tick();
    }

    pub fn set_read_only(&self, is_read_only: bool) {
        self.shared.is_read_only.set(is_read_only);
    }

    pub fn is_read_only(&self) -> bool {
        self.shared.is_read_only.get()
    }

    pub fn record(&self) -> std::cell::RefMut<'_, Record> {
        self.shared.record.borrow_mut()
    }

    /// Sends one request to `server`, outside the history.
    pub fn call<R: prost::Message + Default + 'static>(
        &self,
        server: MachineId,
        method: &'static str,
        request: impl prost::Message + 'static,
    ) -> tokio::task::JoinHandle<anyhow::Result<R>> {
        let shared = self.shared.clone();
        self.process
            .spawn(async move { shared.connect_to(server).await?.unary(method, &request).await })
    }

    /// Sends one request to `server`, outside the history, and reads responses without a timeout until the call fails.
    pub fn call_until_error(
        &self,
        server: MachineId,
        method: &'static str,
        request: impl prost::Message + 'static,
        requires_leader: bool,
    ) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        let shared = self.shared.clone();
        let is_last = !matches!(method, "Watch/Watch" | "Lease/LeaseKeepAlive");
        self.process.spawn(async move {
            let connection = shared.connect_to(server).await?;
            let mut call = connection.begin(method, &request, is_last, requires_leader).await?;
            loop {
                call.next::<()>().await?;
            }
        })
    }

    /// See [`leases::keep_like_the_go_client`].
    pub fn keep_lease_alive(
        &self,
        servers: Vec<MachineId>,
        id: i64,
    ) -> tokio::task::JoinHandle<()> {
        self.process.spawn(leases::keep_like_the_go_client(self.shared.clone(), servers, id))
    }

    /// Reads every key from `server`, for the history. The task's result says whether all reads succeeded.
    pub fn read_all(&self, server: MachineId) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        self.process.spawn(keys::read_all(self.shared.clone(), server))
    }

    /// Logs in at each of `servers` while they are healthy, for the calls below.
    pub fn endpoints(
        &self,
        servers: Vec<MachineId>,
    ) -> tokio::task::JoinHandle<anyhow::Result<Vec<Endpoint>>> {
        let shared = self.shared.clone();
        self.process.spawn(async move {
            let logins = servers.into_iter().map(|server| Endpoint::log_in(&shared, server));
            futures::future::try_join_all(logins).await
        })
    }

    /// See [`GoClients::start`].
    pub fn start_go_clients(
        &self,
        endpoints: Vec<Endpoint>,
        filler_bytes: usize,
    ) -> tokio::task::JoinHandle<anyhow::Result<GoClients>> {
        self.process.spawn(GoClients::start(self.shared.clone(), endpoints, filler_bytes))
    }

    /// See [`probes::probe`].
    pub fn probe(&self, endpoint: Endpoint) -> tokio::task::JoinHandle<Responses> {
        self.process.spawn(probes::probe(self.shared.clone(), endpoint))
    }

    /// See [`final_state::check`].
    pub fn check_final_state(
        &self,
        server: MachineId,
    ) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        self.process.spawn(final_state::check(self.shared.clone(), server))
    }

    /// Writes new keys through `server` without a pause, for `duration` or until a write fails.
    pub fn write_back_to_back(&self, server: MachineId, duration: Duration) {
        let until = clock::now() + duration;
        drop(self.process.spawn(keys::write_back_to_back(self.shared.clone(), server, until)));
    }

    /// Writes one new key through `server`, for the history.
    pub fn write_new_key(&self, server: MachineId) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        self.process.spawn(keys::write_new_key(self.shared.clone(), server))
    }

    /// Writes a key to a process that is no member of the cluster, and listens on `port` of `server`.
    pub fn write_elsewhere(
        &self,
        server: MachineId,
        port: u16,
    ) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        let address = SocketAddr::new(self.shared.address_of(server).ip(), port);
        let opening = Connection::open(self.shared.network.clone(), MACHINE, server, address);
        let request = PutRequest { key: "elsewhere".into(), ..PutRequest::default() };
        self.process.spawn(async move { opening.await?.unary("KV/Put", &request).await })
    }

    pub fn write_megabytes(
        &self,
        server: MachineId,
        count: usize,
    ) -> tokio::task::JoinHandle<anyhow::Result<()>> {
        self.process.spawn(keys::write_megabytes(self.shared.clone(), server, count))
    }
}

impl Shared {
    async fn alternate_load(self: Rc<Self>) {
        while !self.is_read_only.get() {
            sleep(seconds_between(1.0, BURST_MAX_S)).await;
            self.lull_until.set(clock::now() + seconds_between(1.0, BURST_MAX_S));
            self.pause(Duration::ZERO).await;
        }
    }

    /// Sleeps for `duration`, after the end of a lull.
    async fn pause(&self, duration: Duration) {
        sleep(self.lull_left() + duration).await;
    }

    fn lull_left(&self) -> Duration {
        self.lull_until.get().saturating_sub(clock::now())
    }

    /// Connects to any server.
    async fn connect(&self) -> Connection {
        loop {
            sleep(RECONNECT_PAUSE).await;
            let server = pick(&self.servers.borrow());
            if let Ok(connection) = self.connect_to(server).await {
                return connection;
            }
        }
    }

    async fn connect_to(&self, server: MachineId) -> anyhow::Result<Connection> {
        let address = self.address_of(server);
        Connection::open(self.network.clone(), MACHINE, server, address).await
    }

    fn address_of(&self, server: MachineId) -> SocketAddr {
        SocketAddr::new(self.network.lock().interface(server).ip, CLIENT_PORT)
    }
}
