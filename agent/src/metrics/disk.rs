//! Disk latency metrics, with etcd's names and buckets.

use std::fmt;
use std::sync::Arc;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use raft::{Observer, Observers};

use super::histogram::Histogram;
use super::latencies::{self, LatencyCounts};
use super::recent_max::RecentMax;

/// The latency of one kind of disk operation.
#[derive(Debug)]
pub struct DiskTimings {
    took: Histogram,
    /// The longest operation of the last few seconds.
    pub recent_max: RecentMax,
}

impl Default for DiskTimings {
    fn default() -> Self {
        Self { took: latencies::histogram(), recent_max: RecentMax::default() }
    }
}

impl DiskTimings {
    /// The latency distribution so far.
    pub fn latencies(&self) -> LatencyCounts {
        LatencyCounts::of([&self.took])
    }
}

/// Disk write latencies, recorded by the writing threads.
#[derive(Debug, Default)]
pub struct DiskMetrics {
    /// Syncs of the raft log.
    pub log_syncs: Arc<DiskTimings>,
    /// Transactions of the database.
    pub commits: Arc<DiskTimings>,
}

impl DiskMetrics {
    /// What the consensus layer reports to.
    pub fn observers(&self) -> Observers {
        Observers {
            log_synced: Some(observer(&self.log_syncs)),
            database_committed: Some(observer(&self.commits)),
        }
    }
}

fn observer(work: &Arc<DiskTimings>) -> Observer {
    let work = work.clone();
    Arc::new(move |took| {
        work.took.took(took);
        work.recent_max.note(took);
    })
}

impl Collector for DiskMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        self.log_syncs.took.describe(
            &mut encoder,
            "etcd_disk_wal_fsync_duration_seconds",
            "Latency of raft log (WAL) fsync in seconds; every write waits for it",
        )?;
        self.commits.took.describe(
            &mut encoder,
            "etcd_disk_backend_commit_duration_seconds",
            "Latency of database commits in seconds; responses do not wait for them",
        )
    }
}
