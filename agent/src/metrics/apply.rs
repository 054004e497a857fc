//! Apply latency, measured per batch of commands that are applied under one lock.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::encode::counter;
use super::histogram::Histogram;
use super::recent_max::RecentMax;
use crate::logging::Limiter;

/// etcd's buckets of applying.
const FIRST: Duration = Duration::from_micros(100);
const BOUNDS: u32 = 20;

/// Apply metrics.
#[derive(Debug)]
pub struct ApplyMetrics {
    took: Histogram,
    slow: AtomicU64,
    /// The longest batch of the last few seconds.
    pub recent_max: RecentMax,
    /// `--warning-apply-duration`; zero is never.
    warn_after: Duration,
    lines: Limiter,
}

impl ApplyMetrics {
    /// A batch that takes longer than `warn_after` is logged, unless that is zero.
    pub fn new(warn_after: Duration) -> Self {
        Self {
            took: Histogram::seconds(FIRST, BOUNDS),
            slow: AtomicU64::new(0),
            recent_max: RecentMax::default(),
            warn_after,
            lines: Limiter::default(),
        }
    }

    /// A batch of commands was applied.
    pub fn took(&self, commands: usize, took: Duration) {
        self.took.took(took);
        self.recent_max.note(took);
        if took > self.warn_after && !self.warn_after.is_zero() {
            self.is_slow(commands, took);
        }
    }

    /// Logs a slow apply with etcd's exact text, which tools search for.
    fn is_slow(&self, commands: usize, took: Duration) {
        self.slow.fetch_add(1, Relaxed);
        if let Some(unsaid) = self.lines.admit() {
            tracing::warn!(
                took = ?took,
                "expected-duration" = ?self.warn_after,
                commands,
                unsaid,
                "apply request took too long"
            );
        }
    }
}

impl Collector for ApplyMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Number of apply batches that took longer than --warning-apply-duration";
        let slow = self.slow.load(Relaxed) as f64;
        counter(&mut encoder, "etcd_server_slow_apply", help, slow)?;
        let help = "Time to apply a batch of committed entries, in seconds";
        self.took.describe(&mut encoder, "quorate_apply_duration_seconds", help)
    }
}
