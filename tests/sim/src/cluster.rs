//! The servers, their network and the platform that deploys them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::time::Duration;

use agent::cli::Request;
use agent::config::Config;
use agent::member::lifecycle::State;
use tokio::sync::watch;

use crate::machine::clock;
use crate::machine::image::log_disk;
use crate::machine::network::{Interface, MachineId, Network};
use crate::machine::process::Hardware;
use crate::server::{Role, Server};
use crate::setup::{JWT_TTL, Platform, Setup};
use crate::{backup_store, trace};

pub const CLIENT_PORT: u16 = 2379;
pub const PEER_PORT: u16 = 2380;

/// The volume that holds the witness's file, and the file of seeds.
pub const WITNESS_VOLUME: &str = "witness";
const SEEDS_FILE: &str = "seeds";

/// The secret with which all members sign JWTs.
const JWT_KEY_FILE: &str = "jwt-key";

pub const QUORUM_LOSS_AFTER: Duration = Duration::from_secs(15);

/// How often a pod polls the orchestrator.
const POLL_EVERY_MS: u128 = 5000;

/// What the members restore instead of bootstrapping an empty cluster.
#[derive(PartialEq, Eq)]
pub enum InitialData {
    /// `ETCD_START_FROM_SNAPSHOT`, with this file.
    Snapshot(PathBuf),
    /// `--initial-backup`.
    Backup,
}

pub struct Cluster {
    pub setup: Setup,
    pub network: Network,
    /// By machine ID.
    pub servers: Vec<Server>,
    /// While true, pods learn nothing from the orchestrator.
    pub is_orchestrator_down: bool,
    /// Every server has a second disk, for `--wal-dir`.
    pub has_log_disks: bool,
    /// The servers with a small quota and quota compaction, each with its quota in bytes.
    pub quotas: BTreeMap<MachineId, u64>,
    pub initial_data: Option<InitialData>,
    initial_cluster: String,
    addresses_used: u32,
}

impl Cluster {
    pub fn new(setup: Setup) -> Self {
        fs::create_dir(WITNESS_VOLUME).expect("the simulator's directory is writable");
        fs::write(JWT_KEY_FILE, [b'k'; 32]).expect("the simulator's directory is writable");
        let (network, servers, initial_cluster) = Default::default();
        let mut cluster = Self {
            setup,
            network,
            servers,
            is_orchestrator_down: false,
            has_log_disks: false,
            quotas: BTreeMap::new(),
            initial_data: None,
            initial_cluster,
            addresses_used: 0,
        };
        cluster.network.lock().link_bytes_per_s = cluster.setup.link_bytes_per_s;
        cluster.network.lock().is_overloaded = cluster.setup.is_overloaded;
        (0..cluster.setup.size).for_each(|_| _ = cluster.add_member());
        for _ in 0..cluster.setup.sites.replicas {
            let name = format!("r{}", cluster.servers.len());
            cluster.add_server(name.clone(), name, Role::Replica);
        }
        cluster.list_initial_members();
        cluster
    }

    /// Sets `--initial-cluster` to the wanted members at their current addresses.
    pub fn list_initial_members(&mut self) {
        self.initial_cluster = self.member_list();
    }

    /// The wanted members at their current addresses, in the form of `--initial-cluster`.
    pub fn member_list(&self) -> String {
        let entry = |id: MachineId| format!("{}={}", self.servers[id].name, self.peer_url(id));
        self.members().into_iter().map(entry).collect::<Vec<_>>().join(",")
    }

    pub fn initial_cluster(&self) -> &str {
        &self.initial_cluster
    }

    /// Adds a server with an empty disk.
    pub fn add_member(&mut self) -> MachineId {
        let name = format!("m{}", self.servers.len());
        self.add_server(name.clone(), name, Role::Member)
    }

    pub fn add_server(&mut self, label: String, name: String, role: Role) -> MachineId {
        let (id, ip) = (self.servers.len(), self.unused_address());
        self.network
            .lock()
            .interfaces
            .insert(id, Interface { ip, is_up: true, delay: Duration::ZERO });
        let mut server = Server::new(label, name, role, Hardware::new(id, self.network.clone()));
        server.hardware.run_program = backup_store::run_program;
        server.facts = (self.setup.platform == Platform::Pods).then(watch::Sender::default);
        self.servers.push(server);
        self.publish_addresses();
        id
    }

    pub fn unused_address(&mut self) -> IpAddr {
        self.addresses_used += 1;
        (Ipv4Addr::from_bits(Ipv4Addr::new(10, 0, 0, 0).to_bits() + self.addresses_used)).into()
    }

    pub fn ip(&self, id: MachineId) -> IpAddr {
        self.network.lock().interface(id).ip
    }

    /// Updates DNS and the file of seeds.
    pub fn publish_addresses(&self) {
        let present = self.servers.iter().filter(|server| server.role != Role::Retired);
        let names =
            present.map(|server| (server.label.clone(), self.ip(server.hardware.id))).collect();
        self.network.lock().names = names;
        let members = self.members_and_replicas().into_iter().chain(self.with_role(Role::Leaving));
        let seeds: Vec<String> =
            members.take(self.setup.seeds_max).map(|id| self.peer_url(id)).collect();
        fs::write(SEEDS_FILE, seeds.join("\n")).expect("the simulator's directory is writable");
    }

    pub fn retire(&mut self, id: MachineId) {
        self.servers[id].cut_power();
        self.servers[id].role = Role::Retired;
        self.publish_addresses();
    }

    /// The servers that should be members.
    pub fn members(&self) -> Vec<MachineId> {
        self.with_role(Role::Member)
    }

    /// The servers that should serve clients: the members and the replicas.
    pub fn members_and_replicas(&self) -> Vec<MachineId> {
        [self.members(), self.with_role(Role::Replica)].concat()
    }

    pub fn with_role(&self, role: Role) -> Vec<MachineId> {
        (0..self.servers.len()).filter(|id| self.servers[*id].role == role).collect()
    }

    /// The running member that leads in the highest term.
    pub fn leader(&self) -> Option<MachineId> {
        let term = |server: &Server| {
            server
                .with_member(|member| member.node.status())
                .filter(|it| it.is_leader)
                .map(|it| it.term)
        };
        let leaders =
            self.servers.iter().filter_map(|server| Some((term(server)?, server.hardware.id)));
        leaders.max().map(|(_, id)| id)
    }

    /// Runs all servers for one tick.
    pub fn tick(&mut self) {
        for id in 0..self.servers.len() {
            // Pods poll at different moments, so they disagree for a while.
            let is_due = self.servers[id].is_due();
            if is_due || (clock::now().as_millis() + 700 * id as u128).is_multiple_of(POLL_EVERY_MS)
            {
                self.poll_orchestrator(id);
            }
            if is_due {
                let config = self.config(id);
                self.servers[id].start(config);
            }
            self.servers[id].tick();
        }
        self.network.lock().deliver(trace::hash);
    }

    pub fn poll_orchestrator(&self, id: MachineId) {
        let Some(sender) = &self.servers[id].facts else { return };
        let names = |counts: &dyn Fn(&Server) -> bool| {
            let pods = self
                .servers
                .iter()
                .filter(|server| matches!(server.role, Role::Member | Role::Leaving));
            Some(
                pods.filter(|pod| counts(pod)).map(|pod| pod.name.clone()).collect::<BTreeSet<_>>(),
            )
        };
        let is_ready = |pod: &Server| {
            pod.pauses == 0
                && pod.state() == Some(State::Member)
                && pod.with_member(|it| it.has_leader()) == Some(true)
        };
        let facts = if self.is_orchestrator_down {
            raft::Platform::default()
        } else {
            raft::Platform {
                desired_size: Some(self.members().len()),
                desired_names: names(&|pod| pod.role == Role::Member),
                existing_names: names(&|_| true),
                ready_names: names(&is_ready),
                ..raft::Platform::default()
            }
        };
        sender.send_if_modified(|known| std::mem::replace(known, facts) != *known);
    }

    pub fn peer_url(&self, id: MachineId) -> String {
        if self.setup.uses_names {
            format!("http://{}:{PEER_PORT}", self.servers[id].label)
        } else {
            format!("http://{}:{PEER_PORT}", self.ip(id))
        }
    }

    /// The settings of a server, parsed from its command line and environment.
    pub fn config(&self, id: MachineId) -> Config {
        let (args, mut environment) = (self.arguments(id), Vec::new());
        if let Some(InitialData::Snapshot(file)) = &self.initial_data {
            let variables = [
                ("ETCD_START_FROM_SNAPSHOT", "yes"),
                ("ETCD_INIT_SNAPSHOTS_DIR", "."),
                ("ETCD_INIT_SNAPSHOT_FILENAME", &file.to_string_lossy()),
            ];
            environment.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
        parse_config(&args, &environment)
    }

    /// The command line of a server. Timers have their default length, except for those that take many minutes.
    fn arguments(&self, id: MachineId) -> Vec<String> {
        let (setup, server, ip) = (&self.setup, &self.servers[id], self.ip(id));
        let is_initial = self.initial_cluster.contains(&format!("{}=", server.name));
        let mut flags = vec![
            format!("name={}", server.name),
            format!("data-dir={}", server.data_dir().display()),
            format!("listen-peer-urls=http://{ip}:{PEER_PORT}"),
            format!("initial-advertise-peer-urls={}", self.peer_url(id)),
            format!("listen-client-urls=http://{ip}:{CLIENT_PORT}"),
            format!("advertise-client-urls=http://{ip}:{CLIENT_PORT}"),
            format!("initial-cluster={}", self.initial_cluster),
            format!("initial-cluster-state={}", if is_initial { "new" } else { "existing" }),
            format!("election-timeout={}", setup.election_timeout_ms),
            format!("heartbeat-interval={}", setup.election_timeout_ms / 10),
            format!("snapshot-count={}", setup.snapshot_count),
            format!("snapshot-catchup-entries={}", setup.snapshot_catchup_entries),
            format!("backend-batch-interval={}ms", setup.batch_interval_ms),
            format!("lease-checkpoint-interval={}s", setup.lease_checkpoint_interval_s),
            "watch-progress-notify-interval=500ms".to_owned(),
            "value-cache-bytes=1048576".to_owned(),
            "bcrypt-cost=4".to_owned(),
            // Clients enable authentication at any time, and the servers have no password.
            "join-without-proof".to_owned(),
        ];
        if let Some(bytes) = self.quotas.get(&id) {
            flags
                .extend([format!("quota-backend-bytes={bytes}"), "quota-compaction=on".to_owned()]);
        }
        let sites = &setup.sites;
        flags.extend(sites.zone_of(id).map(|zone| format!("zone={zone}")));
        flags.extend(sites.priorities.get(id).map(|it| format!("leader-priority={it}")));
        flags.extend(sites.voters_max.map(|max| format!("max-voters={max}")));
        let restore_file = server.restore_file();
        let optional = [
            (restore_file.exists(), format!("restore-file={}", restore_file.display())),
            (server.role == Role::Replica, "replica".to_owned()),
            (server.forces_new_cluster, "force-new-cluster".to_owned()),
            (self.has_log_disks, format!("wal-dir={}", log_disk(&server.data_dir()).display())),
            (
                setup.uses_jwts,
                format!("auth-token=jwt,sign-method=HS256,priv-key={JWT_KEY_FILE},ttl={JWT_TTL:?}"),
            ),
            (setup.is_self_healing, "self-healing".to_owned()),
            (setup.has_backup_store, format!("restore-from={}", backup_store::LOCATION)),
            (
                self.initial_data == Some(InitialData::Backup),
                format!("initial-backup={}", backup_store::LOCATION),
            ),
            (setup.is_self_healing || server.has_seeds, format!("join-seeds-file={SEEDS_FILE}")),
            (setup.is_self_healing, "agent-dead-after=1m".to_owned()),
            (setup.platform == Platform::FixedSize, format!("cluster-size={}", setup.size)),
            (setup.has_witness, format!("witness=file:{WITNESS_VOLUME}/cluster")),
            (setup.recovers_automatically, "quorum-loss-policy=auto".to_owned()),
            (setup.recovers_automatically, format!("quorum-loss-after={QUORUM_LOSS_AFTER:?}")),
        ];
        flags.extend(optional.into_iter().filter_map(|(is_on, flag)| is_on.then_some(flag)));
        flags.into_iter().map(|flag| format!("--{flag}")).collect()
    }

    /// Kills both servers, and gives each the other's disk.
    pub fn swap_disks(&mut self, one: MachineId, other: MachineId) {
        let [of_one, of_other] = [one, other].map(|id| {
            self.servers[id].kill();
            self.servers[id].image()
        });
        self.servers[one].replace_disk(&of_other);
        self.servers[other].replace_disk(&of_one);
    }
}

/// # Panics
/// If `args` do not start a member.
pub fn parse_config(args: &[String], environment: &[(String, String)]) -> Config {
    let no_file = |_: &_| Err(std::io::ErrorKind::NotFound.into());
    match agent::cli::parse(args, environment, &no_file) {
        Ok(Request::Start(config)) => *config,
        Ok(_) => unreachable!("the arguments start a member"),
        Err(error) => panic!("{error}: {args:?}"),
    }
}
