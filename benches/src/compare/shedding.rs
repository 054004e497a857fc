//! Counts how often Quorate's members send their clients to the other members.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::compare::client;

const METRIC: &str = "quorate_shedding_total";

/// The timeout of a scrape of an overloaded member.
const SCRAPE_MAX: Duration = Duration::from_secs(60);

/// How often each member has shed its clients, across its restarts.
pub struct SheddingCounts {
    members: Vec<MemberCount>,
}

#[derive(Default)]
struct MemberCount {
    endpoint: String,
    /// The metric at the end of the previous period.
    scraped: u64,
    /// If the member was killed in this period, the metric's increase until then.
    before_kill: Option<u64>,
}

/// The counts of one period.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct PeriodCounts {
    /// Per member, in the order of the endpoints. Load alone must not cause these.
    pub in_service: Vec<u64>,
    /// By a member that was restarted in this period. It lags until it has caught up, so it is right to shed.
    pub after_restart: u64,
}

impl SheddingCounts {
    /// Starts to count at the members' start. `None` if the server has no such metric, as etcd.
    ///
    /// # Errors
    /// When a member does not serve its metrics.
    pub fn of(endpoints: Vec<String>) -> Result<Option<Self>> {
        if scrape(&endpoints[0])?.is_none() {
            return Ok(None);
        }
        let member = |endpoint| MemberCount { endpoint, ..MemberCount::default() };
        Ok(Some(Self { members: endpoints.into_iter().map(member).collect() }))
    }

    /// Reads a member's count before the member is killed, which resets its metric.
    ///
    /// # Errors
    /// When the member does not serve its metrics.
    pub fn before_kill(&mut self, endpoint: &str) -> Result<()> {
        let member = self.members.iter_mut().find(|member| member.endpoint == endpoint);
        member.context("no such member")?.record_kill(times_shed(endpoint)?);
        Ok(())
    }

    /// The counts since the last call.
    ///
    /// # Errors
    /// When a member does not serve its metrics.
    pub fn take(&mut self) -> Result<PeriodCounts> {
        let mut counts = PeriodCounts::default();
        for member in &mut self.members {
            member.end_period(times_shed(&member.endpoint)?, &mut counts);
        }
        Ok(counts)
    }
}

impl MemberCount {
    fn record_kill(&mut self, metric: u64) {
        self.before_kill = Some(metric - self.scraped);
    }

    fn end_period(&mut self, metric: u64, counts: &mut PeriodCounts) {
        if let Some(before_kill) = self.before_kill.take() {
            counts.in_service.push(before_kill);
            counts.after_restart += metric;
        } else {
            counts.in_service.push(metric - self.scraped);
        }
        self.scraped = metric;
    }
}

fn times_shed(endpoint: &str) -> Result<u64> {
    scrape(endpoint)?.with_context(|| format!("{endpoint} has no metric {METRIC}"))
}

fn scrape(endpoint: &str) -> Result<Option<u64>> {
    let (status, metrics) = client::http_get(endpoint, "/metrics", SCRAPE_MAX)
        .with_context(|| format!("cannot read the metrics of {endpoint}"))?;
    ensure!(status == 200, "/metrics of {endpoint} returned {status}");
    parse(&metrics)
}

fn parse(metrics: &str) -> Result<Option<u64>> {
    let mut samples = metrics.lines().filter_map(|line| line.split_once(' '));
    let Some((_, value)) = samples.find(|(name, _)| *name == METRIC) else { return Ok(None) };
    Ok(Some(value.parse().with_context(|| format!("{METRIC} is {value:?}"))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_neither_hides_earlier_shedding_nor_counts_as_shedding_in_service() {
        let (mut member, mut counts) = (MemberCount::default(), PeriodCounts::default());
        member.end_period(2, &mut counts);
        member.record_kill(5);
        member.end_period(1, &mut counts);
        member.end_period(1, &mut counts);
        member.end_period(2, &mut counts);
        assert_eq!(counts, PeriodCounts { in_service: vec![2, 3, 0, 1], after_restart: 1 });
    }

    #[test]
    fn a_missing_or_malformed_counter_is_not_zero() {
        let help = "# TYPE quorate_shedding_total counter\nquorate_shedding 1\n";
        assert_eq!(parse(&format!("{help}quorate_shedding_total 3\n")).unwrap(), Some(3));
        assert_eq!(parse(help).unwrap(), None);
        assert!(parse("quorate_shedding_total many\n").is_err());
    }
}
