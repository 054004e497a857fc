//! Outcome counters for consensus operations that can fail.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use api::Error;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::encode::{counter, gauge};

/// Name of etcd's counter of promoted learners.
pub const LEARNER_PROMOTE_SUCCESSES: &str = "etcd_server_learner_promote_successes";
/// Name of etcd's counter of failed promotions, by reason.
pub const LEARNER_PROMOTE_FAILURES: &str = "etcd_server_learner_promote_failures";

/// Why a learner was not promoted, as etcd spells it.
const REASONS: [&str; 4] = [
    "etcdserver: can only promote a learner member which is in sync with leader",
    "membership: can only promote a learner member",
    "membership: ID not found",
    "other",
];

/// A read index request that its client abandons after this long counts as slow. etcd repeats the request then.
const SLOW_READ_MS: u64 = 500;

/// Counts a wait that is dropped before [`Self::ended`], which happens when the client's deadline passes or the client
/// disconnects. Clients usually give up before the member does, so an outage would otherwise go uncounted.
#[derive(Debug)]
pub struct AbandonGuard<'a> {
    counter: Option<&'a AtomicU64>,
    /// By the coarse clock.
    counts_from_ms: u64,
}

impl AbandonGuard<'_> {
    /// The wait has an outcome, which the caller counts.
    pub fn ended(mut self) {
        self.counter.take();
    }
}

impl Drop for AbandonGuard<'_> {
    fn drop(&mut self) {
        if let Some(counter) = self.counter
            && host::coarse_clock_ms() >= self.counts_from_ms
        {
            counter.fetch_add(1, Relaxed);
        }
    }
}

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
    /// Begins the wait for a proposal. As in etcd, an abandoned proposal counts as failed.
    pub fn proposal_begun(&self) -> AbandonGuard<'_> {
        AbandonGuard { counter: Some(&self.proposals_failed), counts_from_ms: 0 }
    }

    /// Begins the wait for a read index.
    pub fn read_index_begun(&self) -> AbandonGuard<'_> {
        let counts_from_ms = host::coarse_clock_ms() + SLOW_READ_MS;
        AbandonGuard { counter: Some(&self.reads_slow), counts_from_ms }
    }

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
            Err(Error::MemberNotLearner) => &self.not_promoted[1],
            Err(Error::MemberNotFound) => &self.not_promoted[2],
            Err(_) => &self.not_promoted[3],
        };
        counter.fetch_add(1, Relaxed);
    }
}

impl Collector for ConsensusMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let failed = self.proposals_failed.load(Relaxed) as f64;
        let help = "Number of proposals that failed or that their client abandoned";
        counter(e, "etcd_server_proposals_failed", help, failed)?;
        let slow = self.reads_slow.load(Relaxed) as f64;
        let help = "Number of linearizable reads that timed out";
        counter(e, "etcd_server_slow_read_indexes", help, slow)?;
        let failed = self.reads_failed.load(Relaxed) as f64;
        let help = "Number of linearizable reads that failed for a reason other than a timeout";
        counter(e, "etcd_server_read_indexes_failed", help, failed)?;
        let promoted = self.promoted.load(Relaxed) as f64;
        let help = "Number of successful learner promotions requested through this member";
        gauge(e, LEARNER_PROMOTE_SUCCESSES, help, promoted)?;
        let help = "Number of failed learner promotions requested through this member";
        let name = LEARNER_PROMOTE_FAILURES;
        let mut family = e.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (reason, count) in REASONS.iter().zip(&self.not_promoted) {
            let count = ConstGauge::new(count.load(Relaxed));
            count.encode(family.encode_family(&[("Reason", *reason)])?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_abandoned_proposal_counts_as_failed() {
        let metrics = ConsensusMetrics::default();
        metrics.proposal_begun().ended();
        assert_eq!(metrics.proposals_failed.load(Relaxed), 0);
        drop(metrics.proposal_begun());
        assert_eq!(metrics.proposals_failed.load(Relaxed), 1);
    }

    #[test]
    fn abandoned_read_counts_as_slow_only_after_a_long_wait() {
        let metrics = ConsensusMetrics::default();
        for (counts_from_ms, expected) in [(u64::MAX, 0), (0, 1)] {
            let mut wait = metrics.read_index_begun();
            wait.counts_from_ms = counts_from_ms;
            drop(wait);
            assert_eq!(metrics.reads_slow.load(Relaxed), expected);
        }
    }
}
