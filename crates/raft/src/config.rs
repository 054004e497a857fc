//! What a node needs to know to start.

use std::path::PathBuf;
use std::time::Duration;

use tls::Door;

use crate::founding::BootstrapPolicy;
use crate::join::JoinSettings;
use crate::observers::Observers;
use crate::peer::{Dialer, PeerSocket};
use crate::upkeep::Upkeep;

/// An open peer socket.
#[derive(Debug)]
pub struct PeerListener {
    /// The socket.
    pub socket: PeerSocket,
    /// What it lets in.
    pub door: Door,
    /// When set, a certificate with SANs is accepted only from an address that matches one of them.
    pub origin_check: Option<ReverseLookup>,
}

/// Returns every host name of an address; none if the lookup fails.
pub type ReverseLookup = fn(std::net::IpAddr) -> futures::future::BoxFuture<'static, Vec<String>>;

/// The settings of one member; names follow etcd's flags.
#[derive(Debug)]
pub struct Config {
    /// What the member is called; empty is whatever the data directory says.
    pub name: String,
    /// Where everything is kept; made when absent.
    pub data_dir: PathBuf,
    /// The open peer sockets.
    pub peer_listeners: Vec<PeerListener>,
    /// What this member shows to peers with https URLs, and whom it trusts there; `None` cannot
    /// reach them.
    pub peer_tls: Option<tls::Client>,
    /// The source address of connections to peers; `None` lets the kernel choose.
    pub peer_local_address: Option<std::net::IpAddr>,
    /// What the other members reach this one by.
    pub advertise_peer_urls: Vec<String>,
    /// The members a new cluster starts with, or those to ask about an existing one: names with
    /// their peer URLs.
    pub initial_cluster: Vec<(String, Vec<String>)>,
    /// Keeps clusters apart that were made from the same URLs.
    pub initial_cluster_token: String,
    /// Why an empty data directory cannot begin with this configuration, in one line for a person;
    /// `None` when it can. One with data ignores the initial cluster, as etcd does, and so this.
    pub bootstrap_fault: Option<String>,
    /// Who has to be heard before an empty data directory founds a cluster.
    pub bootstrap_policy: BootstrapPolicy,
    /// Start as the only member of the cluster, with all that the data directory has: etcd's
    /// `--force-new-cluster`.
    pub force_new_cluster: bool,
    /// The cluster exists and this member has been added to it.
    pub join_existing: bool,
    /// Time between heartbeats.
    pub heartbeat_interval: Duration,
    /// Shortest time without a heartbeat before an election; the longest is a fifth more.
    pub election_timeout: Duration,
    /// Ask the others before raising the term.
    pub pre_vote: bool,
    /// Entries applied between two snapshots.
    pub snapshot_count: u64,
    /// Entries kept behind a snapshot for followers that lag.
    pub snapshot_catchup_entries: u64,
    /// Bytes of log kept, whatever the number of entries, unless a member that is catching up needs more.
    pub log_bytes_max: u64,
    /// Refuse changes of members after which too few of the voters would have started.
    pub strict_reconfig_check: bool,
    /// How and where things are written.
    pub disk: DiskSettings,
    /// Learners at once.
    pub max_learners: usize,
    /// The store's own settings.
    pub store: store::Options,
    /// Who is told how long the disk takes.
    pub observers: Observers,
    /// How this member comes to its membership by itself; `None` keeps etcd's ways: members are
    /// added by hand.
    pub join: Option<JoinSettings>,
    /// The settings of the membership controller.
    pub upkeep: Upkeep,
}

/// How and where a member writes.
#[derive(Clone, Debug, Default)]
pub struct DiskSettings {
    /// A directory for the raft log outside `data_dir`, on a disk of its own.
    pub log_dir: Option<PathBuf>,
    /// When rows are committed to the database.
    pub batching: storage::Batching,
}

impl Config {
    /// How long a request may take before it is given up: etcd's five seconds and two elections.
    pub fn request_timeout(&self) -> Duration {
        Duration::from_secs(5) + 2 * self.election_timeout
    }

    /// Opens connections to peers.
    pub(crate) fn dialer(&self) -> Dialer {
        Dialer::new(self.peer_tls.clone(), self.peer_local_address)
    }

    /// openraft's configuration.
    pub(crate) fn openraft(&self, name: String) -> openraft::Config {
        let election_ms = millis(self.election_timeout);
        openraft::Config {
            cluster_name: name,
            heartbeat_interval: millis(self.heartbeat_interval),
            // A follower stands when a leader's lease, which lasts `election_timeout_max`, and then
            // a random time between the two have passed: together one to 1.2 of our timeout.
            election_timeout_min: election_ms * 2 / 5,
            election_timeout_max: millis(leader_lease(self.election_timeout)),
            enable_pre_vote: Some(self.pre_vote),
            // A restarted leader is elected again, as etcd's users expect; resuming without a vote
            // is only safe when the committed mark was synced, and ours is not.
            enable_leader_restore: Some(false),
            // Snapshots are ours to trigger, and a follower gets one only when the log no longer
            // has what it needs, however far behind it is (openraft issue 2116).
            snapshot_policy: openraft::SnapshotPolicy::Never,
            replication_lag_threshold: LAG_ENTRIES_MAX,
            // Purging is ours too (`retention`): openraft would purge what a follower is about to need.
            max_in_snapshot_log_to_keep: u64::MAX,
            install_snapshot_timeout: INSTALL_TIMEOUT_MS,
            max_payload_entries: ENTRIES_PER_APPEND_MAX,
            // Resend entries that a follower has acknowledged and then lost. Otherwise it would never catch up.
            allow_log_reversion: Some(true),
            backoff: "20ms 50ms 100ms ..500ms".to_owned(),
            ..openraft::Config::default()
        }
    }
}

/// How long a voter is bound to the leader it has heard of: nobody gets its vote meanwhile.
pub(crate) fn leader_lease(election_timeout: Duration) -> Duration {
    election_timeout * 3 / 5
}

/// Far more than two starved cores can fall behind while the log still has the entries.
const LAG_ENTRIES_MAX: u64 = 1_000_000_000;

/// The network layer bounds each step of a snapshot itself.
const INSTALL_TIMEOUT_MS: u64 = 600_000;

/// Entries of one append; its bytes are bounded where the log is read.
const ENTRIES_PER_APPEND_MAX: u64 = 4_096;

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
