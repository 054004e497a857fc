//! Metrics for the removal of compacted rows.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, UNIX_EPOCH};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::encode::{counter, gauge};
use super::histogram::Histogram;

/// Physical compaction.
#[derive(Debug)]
pub struct CompactionMetrics {
    rows: AtomicU64,
    /// Seconds since 1970; 0 before the first.
    last_s: AtomicU64,
    steps: Histogram,
    all: Histogram,
}

impl Default for CompactionMetrics {
    fn default() -> Self {
        Self {
            rows: AtomicU64::new(0),
            last_s: AtomicU64::new(0),
            steps: Histogram::milliseconds(Duration::from_millis(1), 13),
            all: Histogram::milliseconds(Duration::from_millis(100), 14),
        }
    }
}

impl CompactionMetrics {
    /// A step removed rows.
    pub fn rows_removed(&self, rows: usize) {
        self.rows.fetch_add(rows as u64, Relaxed);
    }

    /// A step was taken; applying waited meanwhile.
    pub fn step_took(&self, took: Duration) {
        self.steps.took(took);
    }

    /// Records that all rows of a compaction have been removed.
    pub fn finished(&self, took: Duration) {
        self.all.took(took);
        let now = host::wall_clock().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.last_s.store(now.as_secs(), Relaxed);
    }
}

impl Collector for CompactionMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let rows = self.rows.load(Relaxed) as f64;
        let help = "Number of database rows deleted by compaction";
        counter(e, "etcd_debugging_mvcc_db_compaction_keys", help, rows)?;
        let last = self.last_s.load(Relaxed) as f64;
        let help = "Unix time in seconds at which the last compaction finished";
        gauge(e, "etcd_debugging_mvcc_db_compaction_last", help, last)?;
        self.steps.describe(
            e,
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
            "Duration of one compaction batch, during which applying is paused, in milliseconds",
        )?;
        self.all.describe(
            e,
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
            "Total duration of a compaction including pauses, in milliseconds",
        )
    }
}
