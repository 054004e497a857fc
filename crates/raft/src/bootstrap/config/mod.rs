//! The configuration of a node.

mod join;

use std::path::PathBuf;
use std::time::Duration;

pub use self::join::{
    Backup, BackupOwner, Backups, BootSettings, BootstrapPolicy, JoinSettings, RestartCause,
    RestoreKind, RestoreSource,
};
use crate::model::controller_config::ControllerConfig;
use crate::model::observers::Observers;
use crate::model::placement::Placement;
use crate::peer::{Dialer, PeerListener};

/// The settings of one member; names follow etcd's flags.
#[derive(Debug)]
pub struct Config {
    /// The member's name. If empty, the name recorded in the data directory is used.
    pub name: String,
    /// The data directory. Created if missing.
    pub data_dir: PathBuf,
    /// The open peer sockets.
    pub peer_listeners: Vec<PeerListener>,
    /// The client certificate and trusted CAs for peers with https URLs. With `None`, those peers are unreachable.
    pub peer_tls: Option<tls::Client>,
    /// The source address of connections to peers; `None` lets the kernel choose.
    pub peer_local_address: Option<std::net::IpAddr>,
    /// The URLs at which other members reach this member.
    pub advertise_peer_urls: Vec<String>,
    /// Names and peer URLs of the initial members of a new cluster, or of the members to contact in an existing
    /// one.
    pub initial_cluster: Vec<(String, Vec<String>)>,
    /// Gives different IDs to clusters that are bootstrapped with the same URLs.
    pub initial_cluster_token: String,
    /// Why an empty data directory cannot start with this configuration, as a one-line message; `None` if it can.
    /// As in etcd, a directory with data ignores the initial cluster, and therefore this field.
    pub bootstrap_fault: Option<String>,
    /// Which peers must respond before an empty data directory bootstraps a cluster.
    pub bootstrap_policy: BootstrapPolicy,
    /// Start as the only member of the cluster and keep all data: etcd's `--force-new-cluster`.
    pub force_new_cluster: bool,
    /// The cluster exists and this member has been added to it.
    pub join_existing: bool,
    /// Time between heartbeats.
    pub heartbeat_interval: Duration,
    /// Shortest time without a heartbeat before an election; the longest is a fifth more.
    pub election_timeout: Duration,
    /// Run a pre-vote round before incrementing the term.
    pub pre_vote: bool,
    /// Entries applied between two snapshots.
    pub snapshot_count: u64,
    /// Entries kept behind a snapshot for followers that lag.
    pub snapshot_catchup_entries: u64,
    /// Bytes of log kept, whatever the number of entries, unless a member that is catching up needs more.
    pub log_bytes_max: u64,
    /// Reject membership changes that would leave fewer started voters than a quorum.
    pub strict_reconfig_check: bool,
    /// While this member is sick, it steers its clients to the other members.
    pub sheds_clients: bool,
    /// The member's zone, leader priority and role.
    pub placement: Placement,
    /// The location of the raft log and the batching of database commits.
    pub disk: DiskSettings,
    /// Maximum number of learners.
    pub max_learners: usize,
    /// The store's own settings.
    pub store: store::Options,
    /// Callbacks that receive disk latencies.
    pub observers: Observers,
    /// Settings for joining a cluster automatically. With `None`, an operator adds members, as in etcd.
    pub join: Option<JoinSettings>,
    /// The settings of the membership controller.
    pub controller_config: ControllerConfig,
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
    /// `None` outside self-healing mode.
    pub(crate) fn boot(&self) -> Option<&BootSettings> {
        self.join.as_ref().map(|join| &join.boot)
    }

    /// The request timeout: 5 seconds plus two election timeouts, as in etcd.
    pub fn request_timeout(&self) -> Duration {
        Duration::from_secs(5) + 2 * self.election_timeout
    }

    /// This member's URLs in [`Self::initial_cluster`]; the advertised ones if its name is not listed there.
    pub(crate) fn initial_peer_urls(&self) -> &[String] {
        let own = self.initial_cluster.iter().find(|(name, _)| *name == self.name);
        own.map_or(self.advertise_peer_urls.as_slice(), |(_, urls)| urls.as_slice())
    }

    /// Opens connections to peers.
    pub(crate) fn dialer(&self) -> Dialer {
        Dialer::new(self.peer_tls.clone(), self.peer_local_address)
            .with_platform(self.controller_config.platform.clone())
            .with_join_guard(self.controller_config.join_guard.clone())
    }

    /// openraft's configuration.
    pub(crate) fn openraft(&self, name: String) -> openraft::Config {
        let election_ms = millis(self.election_timeout);
        openraft::Config {
            cluster_name: name,
            heartbeat_interval: millis(self.heartbeat_interval),
            // A follower starts an election after the leader lease (`election_timeout_max`) plus a random time
            // between these two values. The total is 1 to 1.2 times our election timeout.
            election_timeout_min: election_ms * 2 / 5,
            election_timeout_max: millis(leader_lease(self.election_timeout)),
            enable_pre_vote: Some(self.pre_vote),
            // A restarted leader must be re-elected, as etcd users expect. Resuming without an election is safe
            // only if the commit index is fsynced, and ours is not.
            enable_leader_restore: Some(false),
            // We trigger snapshots ourselves. However far a follower lags, it receives a snapshot only when the log
            // no longer has the entries that it needs.
            snapshot_policy: openraft::SnapshotPolicy::Never,
            replication_lag_threshold: LAG_ENTRIES_MAX,
            // We also purge the log ourselves (`retention`): openraft would purge entries that a follower is about
            // to need.
            max_in_snapshot_log_to_keep: u64::MAX,
            install_snapshot_timeout: INSTALL_TIMEOUT_MS,
            max_payload_entries: host::limit("append entries", ENTRIES_PER_APPEND_MAX, 4..=32),
            // Resend entries that a follower has acknowledged and then lost. Otherwise it would never catch up.
            allow_log_reversion: Some(true),
            backoff: Some("20ms 50ms 100ms ..500ms".to_owned()),
            ..openraft::Config::default()
        }
    }
}

/// How long a voter rejects vote requests after it last heard from the leader.
pub(crate) fn leader_lease(election_timeout: Duration) -> Duration {
    election_timeout * 3 / 5
}

/// Far more entries than a CPU-starved follower can lag by while the log still has them.
const LAG_ENTRIES_MAX: u64 = 1_000_000_000;

/// The network layer bounds each step of a snapshot itself.
const INSTALL_TIMEOUT_MS: u64 = 600_000;

/// Maximum entries per append request. The log reader enforces the size limit in bytes.
const ENTRIES_PER_APPEND_MAX: u64 = 4_096;

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
