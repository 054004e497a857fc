//! Metrics with etcd's names, cheap to update and encoded only at scrape time. docs/reference/metrics.md lists them,
//! and a test compares it with what a member exports. After adding a metric, run `cargo xtask docs`.

mod apply;
mod client_versions;
mod compaction;
mod consensus;
mod disk;
mod encode;
mod grpc;
mod health;
pub(crate) mod histogram;
mod http_requests;
mod latencies;
mod latency_history;
mod maintenance;
mod message_counter;
mod operations;
mod recent_max;
pub(crate) mod request_stages;
mod requests;
mod store;
mod v2;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::time::Instant;

pub use self::apply::ApplyMetrics;
pub use self::client_versions::{ClientVersionMetrics, VERSION_HEADER};
pub use self::compaction::CompactionMetrics;
pub use self::consensus::{
    AbandonGuard, ConsensusMetrics, LEARNER_PROMOTE_FAILURES, LEARNER_PROMOTE_SUCCESSES,
};
pub use self::disk::DiskMetrics;
pub use self::encode::{counter, gauge};
pub use self::grpc::GrpcMetrics;
pub use self::health::{HEALTH_FAILURES, HEALTH_SUCCESS, HealthMetrics};
pub use self::http_requests::{HttpMetrics, MethodLabel};
pub use self::latency_history::{Latency, SAMPLE_EVERY, Sample};
use self::latency_history::{LatencyHistory, LatencyTotals};
pub use self::maintenance::MaintenanceMetrics;
pub use self::message_counter::MessageCounter;
pub use self::operations::OperationMetrics;
pub use self::store::StoreMetrics;
pub use self::v2::{CountedV2Request, V2Metrics};
use crate::config::{Config, FeatureGate};

/// The operator's metrics settings.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// `--metrics=extensive`.
    pub is_extensive: bool,
    /// `--warning-apply-duration`; zero is never.
    pub warn_apply_after: Duration,
    /// `--feature-gates`.
    pub feature_gates: Vec<FeatureGate>,
}

impl From<&Config> for Options {
    fn from(config: &Config) -> Self {
        Self {
            is_extensive: config.extensive_metrics,
            warn_apply_after: config.slow.apply,
            feature_gates: config.feature_gates.clone(),
        }
    }
}

/// All metrics of this process. Each part with its own module is a collector.
#[derive(Debug)]
pub struct Metrics {
    /// Calls.
    pub grpc: Arc<GrpcMetrics>,
    /// Calls by the client's release.
    pub client_versions: Arc<ClientVersionMetrics>,
    /// The state machine.
    pub store: Arc<StoreMetrics>,
    /// Applying.
    pub apply: Arc<ApplyMetrics>,
    /// Single operations on the store.
    pub operations: Arc<OperationMetrics>,
    /// The disk.
    pub disk: Arc<DiskMetrics>,
    /// Removing old rows.
    pub compaction: Arc<CompactionMetrics>,
    /// Digests and defragmentation.
    pub maintenance: Arc<MaintenanceMetrics>,
    /// Failed proposals and reads, and promotion outcomes.
    pub consensus: Arc<ConsensusMetrics>,
    /// Health checks.
    pub health: Arc<HealthMetrics>,
    /// Requests for v2 keys.
    pub v2: Arc<V2Metrics>,
    /// See [`Options::feature_gates`].
    pub feature_gates: Vec<FeatureGate>,
    latencies: LatencyHistory,
    began: SystemTime,
    leader_since: Mutex<SystemTime>,
    leader_changes: AtomicU64,
    slow_requests: AtomicU64,
}

impl Metrics {
    /// Creates the metrics with all counts at zero.
    pub fn new(options: Options) -> Self {
        Self {
            grpc: Arc::new(GrpcMetrics::new(options.is_extensive)),
            client_versions: Arc::default(),
            store: Arc::default(),
            apply: Arc::new(ApplyMetrics::new(options.warn_apply_after)),
            operations: Arc::default(),
            disk: Arc::default(),
            compaction: Arc::default(),
            maintenance: Arc::default(),
            consensus: Arc::default(),
            health: Arc::default(),
            v2: Arc::default(),
            feature_gates: options.feature_gates,
            latencies: LatencyHistory::new(Instant::now()),
            began: host::wall_clock(),
            leader_since: Mutex::new(host::wall_clock()),
            leader_changes: AtomicU64::new(0),
            slow_requests: AtomicU64::new(0),
        }
    }

    /// A health check was answered.
    pub fn health_checked(&self, healthy: bool) {
        self.health.answered(healthy);
    }

    /// This member sees another leader than before.
    pub fn leader_changed(&self) {
        self.leader_changes.fetch_add(1, Relaxed);
        *self.leader_since.lock() = host::wall_clock();
    }

    /// Ends a sample of latencies; due every [`SAMPLE_EVERY`].
    pub fn sample_latencies(&self) {
        self.latencies.take(Instant::now(), self.latency_totals());
    }

    /// Latencies of the last hour, the oldest first.
    pub fn latency_samples(&self) -> Vec<Sample> {
        self.latencies.read(Instant::now(), &self.latency_totals())
    }

    fn latency_totals(&self) -> LatencyTotals {
        let (writes, reads) = (self.grpc.writes(), self.grpc.reads());
        LatencyTotals { writes, reads, log_syncs: self.disk.log_syncs.latencies() }
    }

    /// When this member began to count.
    pub fn began(&self) -> SystemTime {
        self.began
    }

    /// When this member last saw the leader change.
    pub fn leader_since(&self) -> SystemTime {
        *self.leader_since.lock()
    }

    /// The number of leader changes that this member has seen.
    pub fn leader_changes(&self) -> u64 {
        self.leader_changes.load(Relaxed)
    }

    /// Counts a client proposal that failed for a reason other than the request itself.
    pub fn proposal_failed(&self) {
        self.consensus.proposal_failed();
    }

    /// A request took longer than `--warning-unary-request-duration`.
    pub fn request_was_slow(&self) {
        self.slow_requests.fetch_add(1, Relaxed);
    }

    /// The number of slow requests.
    pub fn slow_requests(&self) -> u64 {
        self.slow_requests.load(Relaxed)
    }
}
