//! Outcome counters for consensus operations that can fail.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use api::Error;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::encode::{counter, gauge};

/// Why a learner was not promoted, as etcd spells it.
const REASONS: [&str; 2] = ["learner not ready", "other"];

/// Counters for proposals, read index requests and promotions.
#[derive(Debug, Default)]
pub struct ConsensusMetrics {
    proposals_failed: AtomicU64,
    reads_slow: AtomicU64,
    reads_failed: AtomicU64,
    promoted: AtomicU64,
    not_promoted: [AtomicU64; REASONS.len()],
}

impl ConsensusMetrics {
    /// Counts a client proposal that failed for a reason other than the request itself.
    pub fn proposal_failed(&self) {
        self.proposals_failed.fetch_add(1, Relaxed);
    }

    /// Counts a failed read index request.
    pub fn read_index_failed(&self, error: &Error) {
        let is_slow = matches!(error, Error::Timeout | Error::TimeoutWaitAppliedIndex);
        let counter = if is_slow { &self.reads_slow } else { &self.reads_failed };
        counter.fetch_add(1, Relaxed);
    }

    /// Counts the outcome of a learner promotion.
    pub fn promotion(&self, outcome: &Result<(), Error>) {
        let counter = match outcome {
            Ok(()) => &self.promoted,
            Err(Error::LearnerNotReady) => &self.not_promoted[0],
            Err(_) => &self.not_promoted[1],
        };
        counter.fetch_add(1, Relaxed);
    }
}

impl Collector for ConsensusMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let failed = self.proposals_failed.load(Relaxed) as f64;
        let help = "Number of failed proposals";
        counter(e, "etcd_server_proposals_failed", help, failed)?;
        let slow = self.reads_slow.load(Relaxed) as f64;
        let help = "Number of linearizable reads that timed out";
        counter(e, "etcd_server_slow_read_indexes", help, slow)?;
        let failed = self.reads_failed.load(Relaxed) as f64;
        let help = "Number of linearizable reads that failed for a reason other than a timeout";
        counter(e, "etcd_server_read_indexes_failed", help, failed)?;
        let promoted = self.promoted.load(Relaxed) as f64;
        let help = "Number of successful learner promotions requested through this member";
        gauge(e, "etcd_server_learner_promote_successes", help, promoted)?;
        let help = "Number of failed learner promotions requested through this member";
        let name = "etcd_server_learner_promote_failures";
        let mut family = e.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (reason, count) in REASONS.iter().zip(&self.not_promoted) {
            let count = ConstGauge::new(count.load(Relaxed));
            count.encode(family.encode_family(&[("Reason", *reason)])?)?;
        }
        Ok(())
    }
}
