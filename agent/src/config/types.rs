//! The typed configuration of a member.

use std::path::PathBuf;
use std::time::Duration;

use host::memory::Buffer;
use raft::BootstrapPolicy;

use super::auth::AuthSettings;
use super::boot::Boot;
use super::certificates::Certificates;
use super::discovery::Discovery;
use super::url::Url;

/// The complete configuration of a member, validated by [`super::load`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Name of this member; not empty.
    pub name: String,
    /// Directory for everything the member keeps.
    pub data_dir: PathBuf,
    /// Directory for the raft log, when it has a disk of its own.
    pub wal_dir: Option<PathBuf>,
    /// The snapshot file that fills an empty `data_dir` of a new cluster.
    pub initial_snapshot: Option<PathBuf>,
    /// Keep this process's memory from being swapped out.
    pub memory_lock: bool,
    /// Listen and advertise URLs.
    pub urls: Urls,
    /// TLS certificates and trusted CAs.
    pub certificates: Certificates,
    /// The initial members, sorted by name and unique; used only while `data_dir` is empty.
    pub initial_members: Vec<InitialMember>,
    /// How to discover the initial members instead.
    pub discovery: Option<Discovery>,
    /// Become a proxy when the cluster that was found is complete without this member.
    pub falls_back_to_proxy: bool,
    /// Whether this process runs as a proxy instead of a member, and the proxy's settings.
    pub proxy: ProxySettings,
    /// Whether a member with an empty `data_dir` bootstraps a cluster or joins one.
    pub cluster_state: ClusterState,
    /// Start as the only member of the cluster, whoever else was in it.
    pub force_new_cluster: bool,
    /// Which members must respond before a member with an empty `data_dir` bootstraps a cluster.
    pub bootstrap_policy: BootstrapPolicy,
    /// Distinguishes clusters that were bootstrapped with the same addresses.
    pub cluster_token: String,
    /// Where to send join requests. `None` disables automatic joining, as in etcd.
    pub join: Option<JoinSeeds>,
    /// The settings of self-healing mode.
    pub boot: Boot,
    /// The path of the admin socket; `None` disables it.
    pub admin_socket: Option<PathBuf>,
    /// Refuse membership changes that would cost the quorum.
    pub strict_reconfig_check: bool,
    /// While the member is sick, it steers its clients to the other members.
    pub sheds_clients: bool,
    /// The member's zone, leader priority and role.
    pub placement: raft::Placement,
    /// Heartbeats and elections.
    pub timing: Timing,
    /// Limits on client requests.
    pub limits: Limits,
    /// Pings on client connections.
    pub keepalive: Keepalive,
    /// HTTP access rules and enabled HTTP APIs.
    pub web: Web,
    /// The auto-compaction policy.
    pub auto_compaction: AutoCompaction,
    /// `--quota-compaction`; see [`Self::has_quota_compaction`].
    pub quota_compaction: QuotaCompactionMode,
    /// When corruption checks run.
    pub checks: Checks,
    /// How often the leader looks whether a downgrade is complete; never zero.
    pub downgrade_check: Duration,
    /// How storage works in the background.
    pub tuning: Tuning,
    /// When slowness is logged.
    pub slow: SlowRequests,
    /// Whether /metrics includes histograms per gRPC method.
    pub extensive_metrics: bool,
    /// The state of etcd's feature gates, for /metrics.
    pub feature_gates: Vec<FeatureGate>,
    /// Authentication settings.
    pub auth: AuthSettings,
    /// The interval of watch progress notifications; never zero.
    pub watch_progress_interval: Duration,
    /// Where log lines go.
    pub log: LogConfig,
    /// `None` if the audit log is disabled.
    pub audit: Option<super::AuditConfig>,
    /// `None` unless the member schedules its own backups.
    pub backups: Option<super::BackupConfig>,
    /// Warnings about settings that were accepted but have no effect; logged once logging is set up.
    pub warnings: Vec<String>,
}

/// One of `--feature-gates`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureGate {
    /// etcd's name for the feature gate.
    pub name: &'static str,
    /// The gate's maturity in etcd: `ALPHA` or `BETA`.
    pub stage: &'static str,
    /// Whether the feature gate is enabled.
    pub is_on: bool,
}

/// Addresses. Lists are sorted and free of duplicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Urls {
    /// The URLs to listen on for peers; at least one.
    pub listen_peer: Vec<Url>,
    /// The URLs to listen on for clients; at least one.
    pub listen_client: Vec<Url>,
    /// The URLs to listen on for HTTP only. If there are any, the client URLs serve only gRPC.
    pub listen_client_http: Vec<Url>,
    /// The URLs to listen on for metrics and health checks only; may be empty.
    pub listen_metrics: Vec<Url>,
    /// The peer URLs advertised to other members; at least one.
    pub advertise_peer: Vec<Url>,
    /// The URLs advertised to clients; at least one.
    pub advertise_client: Vec<Url>,
    /// The source address of connections to peers (`SetMemberLocalAddr`).
    pub peer_local_address: Option<std::net::IpAddr>,
    /// Set `SO_REUSEPORT`.
    pub reuse_port: bool,
    /// Set `SO_REUSEADDR`.
    pub reuse_address: bool,
}

/// An initial member, as listed in `--initial-cluster`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialMember {
    /// The member's `--name`.
    pub name: String,
    /// The member's peer URLs; at least one, sorted.
    pub peer_urls: Vec<Url>,
}

/// `--proxy` and its relatives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProxySettings {
    /// The first given flag that restricts clients by their certificates.
    pub client_restriction: Option<&'static str>,
    /// Whether and how this process acts as a proxy.
    pub mode: ProxyMode,
    /// How long a failed member is skipped.
    pub failure_wait: Duration,
    /// The interval for refreshing the member list.
    pub refresh: Duration,
    /// The timeout for connecting to a member; never zero.
    pub connect_limit: Duration,
}

/// `--proxy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyMode {
    /// A member.
    Off,
    /// A proxy that forwards only reads.
    ReadOnly,
    /// A proxy that passes everything on.
    On,
}

/// `--join-seeds` and `--join-seeds-file`; at least one of them is given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinSeeds {
    /// Peer addresses of members that may know the cluster; may be empty.
    pub urls: Vec<Url>,
    /// A file with more seeds, one per line; read again before every attempt.
    pub file: Option<PathBuf>,
}

/// What a member with an empty data directory does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterState {
    /// Bootstrap a new cluster.
    New,
    /// Join a cluster to which this member was added.
    Existing,
}

/// Heartbeats and elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// From leader to followers, in milliseconds; at least 1.
    pub heartbeat_ms: u64,
    /// Silence before an election, in milliseconds; 5 heartbeats to 50 000.
    pub election_ms: u64,
    /// Shorten the wait for the first election.
    pub initial_election_advance: bool,
    /// Use raft's pre-vote phase before an election.
    pub pre_vote: bool,
}

/// Limits on client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Bytes in use beyond which writes are refused.
    pub quota: Quota,
    /// Largest request, in bytes.
    pub request_bytes_max: usize,
    /// Operations in one transaction.
    pub txn_ops_max: usize,
    /// Streams one connection may have open.
    pub concurrent_streams_max: u32,
    /// Maximum number of learners.
    pub learners_max: usize,
}

/// `--quota-backend-bytes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quota {
    /// No quota.
    Unlimited,
    /// A quota of the given size, in bytes.
    Bytes(u64),
}

/// Pings on client connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepalive {
    /// A client that pings more often is disconnected.
    pub min_time: Duration,
    /// Idle time before the member pings; `None` is never.
    pub interval: Option<Duration>,
    /// Time to answer a ping; `None` is for ever.
    pub timeout: Option<Duration>,
}

/// HTTP on the client addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Web {
    /// Allowed CORS origins; `*` allows all. An empty list allows all only with authentication.
    pub origins: Vec<String>,
    /// Allowed host names for requests without TLS. An empty list, or one with `*`, allows all.
    pub hosts: Vec<String>,
    /// Serve the JSON form of the API.
    pub gateway: bool,
    /// Serve the v2 API.
    pub v2: bool,
    /// `--enable-v2` is on and was given explicitly, which etcd requires before it serves that API.
    pub is_v2_requested: bool,
    /// Serve the discovery service's endpoints (`quorate discovery`).
    pub discovery: bool,
}

/// The auto-compaction policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AutoCompaction {
    /// Automatic compaction is disabled.
    Off,
    /// Keep the history of the given period.
    Periodic(Duration),
    /// Keep the given number of revisions.
    Revisions(u64),
}

/// `--quota-compaction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaCompactionMode {
    /// On for a member that has join seeds, as every self-healing member does.
    Auto,
    /// History is compacted near the quota.
    On,
    /// History may fill the quota, as in etcd.
    Off,
}

impl Config {
    /// Whether history is compacted near the quota. The charm, the chart and `quoratectl cluster` rely on the default.
    pub fn has_quota_compaction(&self) -> bool {
        match self.quota_compaction {
            QuotaCompactionMode::Auto => self.join.is_some(),
            QuotaCompactionMode::On => true,
            QuotaCompactionMode::Off => false,
        }
    }
}

/// When members compare their data to detect corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checks {
    /// Whether to check for corruption before serving clients.
    pub initial: bool,
    /// The interval of full comparisons; `None` disables them.
    pub periodic: Option<Duration>,
    /// The interval of checks for a new compaction to compare; `None` disables them.
    pub at_compactions: Option<Duration>,
}

/// How storage works in the background.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tuning {
    /// Applied entries after which the log may be shortened.
    pub snapshot_count: u64,
    /// Entries kept for members that lag.
    pub snapshot_catchup_entries: u64,
    /// Longest time rows wait to be committed to the database; never zero.
    pub batch_interval: Duration,
    /// Rows that are committed without waiting; never zero.
    pub batch_rows_max: usize,
    /// Revisions removed in one step of a compaction.
    pub compaction_rows_max: usize,
    /// Pause between two steps of a compaction.
    pub compaction_pause: Duration,
    /// The memory of the machine, or the lower limit of the container, in bytes.
    pub memory_bytes: u64,
    /// `--value-cache-bytes`, if it is set.
    pub(super) fixed_cache_bytes: Option<u64>,
    /// `--backup-to` is set, so a second process shares the memory.
    pub(super) has_backup_runner: bool,
    /// How late elections and restarts may make a lease expire; `None` turns lease checkpoints off.
    pub lease_checkpoint_interval: Option<Duration>,
    /// Lease checkpoints count after a restart too.
    pub lease_checkpoints_persist: bool,
}

impl Tuning {
    /// Memory for the values of live keys, in bytes, under a limit of `memory_bytes`.
    pub fn value_cache_bytes(&self, memory_bytes: u64) -> u64 {
        if let Some(bytes) = self.fixed_cache_bytes {
            return bytes.min(Buffer::FixedValueCache.bytes_under(memory_bytes));
        }
        let share_bytes = Buffer::ValueCache.bytes_under(memory_bytes);
        let runner_bytes =
            if self.has_backup_runner { Buffer::BackupRunner.bytes_under(memory_bytes) } else { 0 };
        share_bytes.saturating_sub(runner_bytes).max(share_bytes / 4)
    }
}

/// When slowness is logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowRequests {
    /// The threshold for applying a batch.
    pub apply: Duration,
    /// The threshold for a unary request.
    pub unary: Duration,
}

/// Where log lines go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// The least important lines to log.
    pub level: LogLevel,
    /// Layout of a line.
    pub format: LogFormat,
    /// Every line goes to all of these; at least one, each once.
    pub outputs: Vec<LogOutput>,
    /// When to rotate the log file; `None` disables rotation.
    pub rotation: Option<LogRotation>,
}

/// When a log file is rotated, and how long rotated files are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRotation {
    /// The size at which the file is rotated; never zero.
    pub file_bytes_max: u64,
    /// Days after which old log files are deleted; `None` means no age limit.
    pub days_max: Option<u64>,
    /// The number of old log files to keep, newest first; `None` keeps all.
    pub files_max: Option<usize>,
    /// Compress old files with gzip.
    pub compress: bool,
    /// Keep less than the other fields allow, where the disk is small or fills.
    pub fits_disk: bool,
}

/// Importance of a line. etcd's `dpanic`, `panic` and `fatal` are [`LogLevel::Error`]: no line
/// here is more important than that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Verbose logging for development.
    Debug,
    /// State changes.
    Info,
    /// A problem that needs attention, but not urgently.
    Warn,
    /// A problem that needs attention now.
    Error,
}

/// Layout of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// One JSON object.
    Json,
    /// Text for people.
    Console,
}

/// A place for log lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogOutput {
    /// Standard error.
    Stderr,
    /// Standard output.
    Stdout,
    /// A file, appended to.
    File(PathBuf),
    /// The journal of systemd, by its socket.
    Journal,
}
