//! Metrics for limits and the fair queues. No label names a target: there may be thousands, and a scrape needs no login.

use std::fmt;

use health::LimitCounts;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::member::Member;
use crate::member::status::limit_report;
use crate::metrics::{counter, gauge};

/// The values at one scrape.
#[derive(Debug)]
pub struct LimitCollector {
    limits: usize,
    counts: LimitCounts,
    slowed: u64,
    refused: u64,
    reported: u64,
    waiting: usize,
    delayed: u64,
}

impl LimitCollector {
    /// Reads the values from `member`.
    pub fn of(member: &Member) -> Self {
        let (prefixes, callers) = (member.prefix_limits.totals(), member.caller_limits.totals());
        Self {
            limits: member.store.read(|store| store.limits().len()),
            counts: limit_report::counts(member),
            slowed: callers.slowed,
            refused: prefixes.refused + callers.refused,
            reported: prefixes.reported + callers.reported,
            waiting: member.fairness.waiting(),
            delayed: member.fairness.delayed_total(),
        }
    }
}

impl Collector for LimitCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let e = &mut encoder;
        let help = "Limits on prefixes, users and addresses";
        gauge(e, "quorate_limits", help, self.limits as f64)?;
        let help = "Limits that slowed or refused a request in about the last minute";
        gauge(e, "quorate_limits_exceeded", help, self.counts.exceeded as f64)?;
        let help = "Other limits at 80% or above, including exceeded limits that only report";
        gauge(e, "quorate_limits_near", help, self.counts.near as f64)?;
        let help = "Requests that a rate limit delayed, once for each limit";
        counter(e, "quorate_limit_slowed_requests", help, self.slowed as f64)?;
        let help = "Requests that a limit refused";
        counter(e, "quorate_limit_refused_requests", help, self.refused as f64)?;
        let help = "Requests that exceeded a limit that only reports";
        counter(e, "quorate_limit_reported_requests", help, self.reported as f64)?;
        let help = "Requests that are waiting in the fair queues";
        gauge(e, "quorate_fair_queue_waiting_requests", help, self.waiting as f64)?;
        let help = "Requests and parts of responses that had to wait in a fair queue";
        counter(e, "quorate_fair_queue_delayed_requests", help, self.delayed as f64)
    }
}
