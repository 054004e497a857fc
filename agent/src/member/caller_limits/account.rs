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
    /// Held by the one stream that is waiting for tokens.
    pub(super) stream_turn: tokio::sync::Mutex<()>,
    pub(super) target: LimitTarget,
    counters: Arc<Counters>,
}

/// The part of an account that every call updates.
pub(super) struct Rates {
    pub(super) values: LimitValues,
    pub(super) calls: TokenBucket,
    pub(super) bytes: TokenBucket,
    /// A moving average. It is charged in advance, or any number of large reads could start before the first is paid.
    pub(super) response_bytes: u64,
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
            response_bytes: 0,
            recent: RecentLoad::since(now),
        });
        Arc::new(Self {
            rates,
            watches: Mutex::default(),
            leases: Mutex::default(),
            stream_turn: tokio::sync::Mutex::default(),
            target,
            counters,
        })
    }

    /// Applies the stored limit. New values cancel the debt.
    pub(super) fn configure(&self, values: LimitValues) {
        // Even with equal values, the limit may have been absent for a while.
        self.watches.lock().invalidate();
        let mut rates = self.rates.lock();
        if rates.values != values {
            let now = Instant::now();
            rates.values = values;
            rates.calls = TokenBucket::full(values.calls_per_s, now);
            rates.bytes = TokenBucket::full(values.bytes_per_s, now);
        }
    }

    pub(super) fn values(&self) -> LimitValues {
        self.rates.lock().values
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
