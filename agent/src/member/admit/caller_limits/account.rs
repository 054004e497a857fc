//! The state of one limited user or address.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use api::Error;
use api::limits::{LimitTarget, LimitValues, REFUSAL_PREFIX};
use host::Instant;
use parking_lot::Mutex;

use super::Counters;
use super::bucket::TokenBucket;
use super::leases::OwnedLeases;
use super::recent::RecentLoad;
use super::watches::WatchCount;

/// Has separate locks so that a recount of watches or leases does not hold up calls. `rates` is taken last.
pub(super) struct Account {
    pub(super) rates: Mutex<Rates>,
    pub(super) watches: Mutex<WatchCount>,
    pub(super) leases: Mutex<OwnedLeases>,
    pub(super) target: LimitTarget,
    counters: Arc<Counters>,
}

/// The part of an account that every call updates.
pub(super) struct Rates {
    pub(super) values: LimitValues,
    pub(super) calls: TokenBucket,
    pub(super) bytes: TokenBucket,
    /// Responses above the rate of bytes make arriving requests wait until then.
    pub(super) paused_until: Instant,
    pub(super) recent: RecentLoad,
}

/// What a limit does to a request.
#[derive(Clone, Copy)]
pub(super) enum Enforcement {
    Slowed,
    Refused,
}

impl Account {
    /// An account that limits nothing until it is configured.
    pub(super) fn new(target: LimitTarget, counters: Arc<Counters>) -> Arc<Self> {
        let now = Instant::now();
        let rates = Mutex::new(Rates {
            values: LimitValues::default(),
            calls: TokenBucket::full(None, now),
            bytes: TokenBucket::full(None, now),
            paused_until: now,
            recent: RecentLoad::since(now),
        });
        Arc::new(Self {
            rates,
            watches: Mutex::default(),
            leases: Mutex::default(),
            target,
            counters,
        })
    }

    /// Applies the stored limit. New values start with full buckets.
    pub(super) fn configure(&self, values: LimitValues) {
        // Even with equal values, the limit may have been absent for a while.
        self.watches.lock().invalidate();
        let mut rates = self.rates.lock();
        if rates.values != values {
            let now = Instant::now();
            rates.values = values;
            let enforced = |rate: Option<u64>| rate.filter(|_| !values.report_only);
            rates.calls = TokenBucket::full(enforced(values.calls_per_s), now);
            rates.bytes = TokenBucket::full(enforced(values.bytes_per_s), now);
            rates.paused_until = now;
        }
    }

    pub(super) fn values(&self) -> LimitValues {
        self.rates.lock().values
    }

    /// Records an admitted call. Reports it if its second is above a report-only rate.
    pub(super) fn measure_call(&self, rates: &mut Rates, bytes: u64, now: Instant) {
        let (second, values) = (rates.recent.add(1, bytes, now), rates.values);
        let is_above = values.calls_per_s.is_some_and(|rate| second.calls > rate)
            || values.bytes_per_s.is_some_and(|rate| second.bytes > rate);
        if values.report_only && is_above {
            self.counters.reported.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Counts what the limit did, or would have done if it only reports.
    pub(super) fn count(&self, rates: &mut Rates, enforcement: Enforcement, now: Instant) {
        let slice = rates.recent.at(now);
        let (recent, total) = match enforcement {
            Enforcement::Slowed => (&mut slice.slowed, &self.counters.slowed),
            Enforcement::Refused => (&mut slice.refused, &self.counters.refused),
        };
        *recent += 1;
        let total = if rates.values.report_only { &self.counters.reported } else { total };
        total.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a watch or lease beyond the limit, and refuses it unless the limit only reports.
    pub(super) fn exceeded(&self, limit: u64, unit: &str, remedy: &str) -> Result<(), Error> {
        let mut rates = self.rates.lock();
        self.count(&mut rates, Enforcement::Refused, Instant::now());
        if rates.values.report_only {
            return Ok(());
        }
        Err(Error::ResourceExhausted(self.refusal_text(limit, unit, remedy)))
    }

    pub(super) fn refusal_text(&self, limit: u64, unit: &str, remedy: &str) -> String {
        format!(
            "{REFUSAL_PREFIX}{} is limited to {limit} {unit} on each member; {remedy}, or raise the limit \
             with `quoratectl limit set`",
            self.target
        )
    }
}
