//! Metrics for maintenance requests: digests, snapshots and defragmentation.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use tokio::time::Instant;

use super::encode::gauge;
use super::histogram::Histogram;

/// Maintenance calls.
#[derive(Debug)]
pub struct MaintenanceMetrics {
    /// Digests of everything.
    pub hash: Histogram,
    /// Digests of the keys up to a revision.
    pub hash_revision: Histogram,
    /// Snapshots for clients.
    pub snapshot: Histogram,
    defragment: Histogram,
    defragmenting: AtomicU64,
}

impl Default for MaintenanceMetrics {
    fn default() -> Self {
        Self {
            hash: Histogram::seconds(Duration::from_millis(10), 15),
            hash_revision: Histogram::seconds(Duration::from_millis(10), 15),
            snapshot: Histogram::seconds(Duration::from_millis(10), 17),
            defragment: Histogram::seconds(Duration::from_millis(100), 13),
            defragmenting: AtomicU64::new(0),
        }
    }
}

impl MaintenanceMetrics {
    /// A defragmentation begins; it ends with the guard.
    pub fn defragments(&self) -> DefragmentGuard<'_> {
        self.defragmenting.fetch_add(1, Relaxed);
        DefragmentGuard { metrics: self, since: Instant::now() }
    }
}

/// A defragmentation under way.
#[derive(Debug)]
pub struct DefragmentGuard<'a> {
    metrics: &'a MaintenanceMetrics,
    since: Instant,
}

impl Drop for DefragmentGuard<'_> {
    fn drop(&mut self) {
        self.metrics.defragment.took(self.since.elapsed());
        self.metrics.defragmenting.fetch_sub(1, Relaxed);
    }
}

impl Collector for MaintenanceMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let help = "Time to hash the whole store, in seconds";
        self.hash.describe(e, "etcd_mvcc_hash_duration_seconds", help)?;
        let help = "Time to hash the keys up to a revision, in seconds";
        self.hash_revision.describe(e, "etcd_mvcc_hash_rev_duration_seconds", help)?;
        let help = "Time to create a snapshot and send it to a client, in seconds";
        self.snapshot.describe(e, "etcd_disk_backend_snapshot_duration_seconds", help)?;
        let help = "Duration of defragmentation, which releases free pages, in seconds";
        self.defragment.describe(e, "etcd_disk_backend_defrag_duration_seconds", help)?;
        let help = "Number of defragmentations in progress";
        gauge(e, "etcd_disk_defrag_inflight", help, self.defragmenting.load(Relaxed) as f64)
    }
}
