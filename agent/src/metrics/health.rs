//! Metrics for health check results, overall and per check.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::encode::gauge;

/// Name of etcd's counter of successful requests for `/health`.
pub const HEALTH_SUCCESS: &str = "etcd_server_health_success";
/// Name of etcd's counter of failed requests for `/health`.
pub const HEALTH_FAILURES: &str = "etcd_server_health_failures";

/// The probes and their checks.
const CHECKS: [(&str, &str); 7] = [
    ("livez", "serializable_read"),
    ("readyz", "data_corruption"),
    ("readyz", "serializable_read"),
    ("readyz", "linearizable_read"),
    ("readyz", "non_learner"),
    ("readyz", "writable"),
    ("readyz", "disk_space"),
];

#[derive(Debug, Default)]
struct CheckCounters {
    good: AtomicU64,
    bad: AtomicU64,
    was_good: AtomicU64,
}

/// All health checks of this process.
#[derive(Debug, Default)]
pub struct HealthMetrics {
    successes: AtomicU64,
    failures: AtomicU64,
    checks: [CheckCounters; CHECKS.len()],
}

impl HealthMetrics {
    /// A health check was answered.
    pub fn answered(&self, healthy: bool) {
        let counter = if healthy { &self.successes } else { &self.failures };
        counter.fetch_add(1, Relaxed);
    }

    /// One check of a probe, `livez` or `readyz`, was made.
    pub fn checked(&self, probe: &str, name: &str, good: bool) {
        let at = CHECKS.iter().position(|known| *known == (probe, name));
        let Some(checked) = at.map(|at| &self.checks[at]) else { return };
        let counter = if good { &checked.good } else { &checked.bad };
        counter.fetch_add(1, Relaxed);
        checked.was_good.store(u64::from(good), Relaxed);
    }

    /// The checks that have run at least once.
    fn made(&self) -> impl Iterator<Item = ((&'static str, &'static str), &CheckCounters)> {
        let all = CHECKS.into_iter().zip(&self.checks);
        all.filter(|(_, it)| it.good.load(Relaxed) + it.bad.load(Relaxed) > 0)
    }
}

impl Collector for HealthMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let healthy = self.successes.load(Relaxed) as f64;
        gauge(e, HEALTH_SUCCESS, "Successful requests for /health", healthy)?;
        let unhealthy = self.failures.load(Relaxed) as f64;
        gauge(e, HEALTH_FAILURES, "Failed requests for /health", unhealthy)?;
        let help = "Result of the last run of each health check: 1 for success, 0 for failure";
        let mut family =
            e.encode_descriptor("etcd_server_healthcheck", help, None, MetricType::Gauge)?;
        for ((probe, name), checked) in self.made() {
            let labels = [("name", name), ("type", probe)];
            let good = checked.was_good.load(Relaxed);
            ConstGauge::new(good).encode(family.encode_family(&labels)?)?;
        }
        let help = "Number of runs of each health check, by result";
        let mut family =
            e.encode_descriptor("etcd_server_healthchecks", help, None, MetricType::Counter)?;
        for ((probe, name), checked) in self.made() {
            for (status, count) in [("success", &checked.good), ("error", &checked.bad)] {
                let labels = [("name", name), ("status", status), ("type", probe)];
                let count = ConstCounter::new(count.load(Relaxed));
                count.encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
