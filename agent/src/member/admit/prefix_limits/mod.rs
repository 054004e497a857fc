//! Limits on the keys and bytes under a prefix, checked before a write is proposed.
//!
//! An admitted write reserves its growth until its outcome is known, so concurrent writes through this member cannot
//! take the same free space. A prefix can still overshoot by writes in flight: those through other members, those
//! whose request was canceled or timed out, and those whose keys another write changes first.

mod leeway;
mod refusals;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use api::Error;
use api::limits::{LimitTarget, REFUSAL_PREFIX};
use parking_lot::Mutex;
use store::{Op, PrefixGrowth, PrefixUsage};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use self::leeway::Leeway;
use self::refusals::RecentRefusals;
use crate::logging::Limiter;
use crate::member::model::core::Core;

/// How long a write waits for the reservations in its way, and how often it is checked again meanwhile.
const CONTENDED_WAIT_MAX: Duration = Duration::from_secs(1);
const RECHECKS_MAX: usize = 32;

/// This member's reservations and refusal counts for limited prefixes.
#[derive(Debug, Default)]
pub struct PrefixLimits {
    /// Taken after the store's lock, never before.
    state: Mutex<State>,
    /// Notified when a reservation is dropped.
    released: Notify,
    log_lines: Limiter,
}

#[derive(Debug, Default)]
struct State {
    /// The sum of all reservations. A prefix has an entry only while a write to it is in flight.
    reserved: BTreeMap<Vec<u8>, PrefixUsage>,
    leeway: Leeway,
    recent: RecentRefusals,
    totals: PrefixTotals,
}

/// Writes above a prefix's limit since this member started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrefixTotals {
    /// Writes that were refused.
    pub refused: u64,
    /// Writes that were admitted although they exceed a report-only limit.
    pub reported: u64,
}

/// The growth of an admitted write, which counts as used until this value is dropped.
#[derive(Debug)]
#[must_use = "hold the reservation until the write's outcome is known"]
pub struct Reservation<'a> {
    /// Boxed, because the future of every write has space for a reservation.
    _growth: Box<ReservedGrowth<'a>>,
}

#[derive(Debug)]
struct ReservedGrowth<'a> {
    limits: &'a PrefixLimits,
    growths: Vec<PrefixGrowth>,
}

enum Verdict<'a> {
    Admitted(Option<Reservation<'a>>),
    /// The write does not fit beside the stored keys.
    Full(ExceededLimit),
    /// The write would fit without the reservations. Those overestimate: their writes may fail, create the same key,
    /// or be applied already.
    Contended(ExceededLimit),
}

/// The limit that a write exceeds. Omits the usage, which covers keys that the client may not read.
struct ExceededLimit {
    prefix: Vec<u8>,
    value: u64,
    unit: &'static str,
}

/// Admits a command according to what it may add to limited prefixes. A command that adds nothing always passes.
///
/// # Errors
/// `ResourceExhausted` with a text that names the limit.
pub async fn admit<'a>(
    core: &Core,
    limits: &'a PrefixLimits,
    op: &Op,
) -> Result<Option<Reservation<'a>>, Error> {
    if !core.enforces_limits() || !matches!(op, Op::Put(_) | Op::Txn(_) | Op::V2(_)) {
        return Ok(None);
    }
    if let Verdict::Admitted(reservation) = check(core, limits, op) {
        return Ok(reservation);
    }
    Box::pin(recheck(core, limits, op)).await
}

async fn recheck<'a>(
    core: &Core,
    limits: &'a PrefixLimits,
    op: &Op,
) -> Result<Option<Reservation<'a>>, Error> {
    // Another member may have acknowledged a deletion or a change of the limit.
    core.catch_up().await;
    let deadline = Instant::now() + CONTENDED_WAIT_MAX;
    let mut rechecks = 0;
    loop {
        // Created before the check, so that no release is missed.
        let released = limits.released.notified();
        let may_wait = rechecks < RECHECKS_MAX && Instant::now() < deadline;
        match check(core, limits, op) {
            Verdict::Admitted(reservation) => return Ok(reservation),
            Verdict::Contended(_) if may_wait => rechecks += 1,
            Verdict::Contended(limit) | Verdict::Full(limit) => return Err(limits.refuse(&limit)),
        }
        let _ = timeout_at(deadline, released).await;
    }
}

/// Reserves under the store's lock. Otherwise another write could be applied and released between the reads of the
/// usage and of the reservations, and be missing from both.
fn check<'a>(core: &Core, limits: &'a PrefixLimits, op: &Op) -> Verdict<'a> {
    core.store.read(|store| limits.reserve(store.prefix_growth(op), core.store.limits_version()))
}

impl PrefixLimits {
    /// Writes that the limit on `prefix` refused in about the last minute, or would have refused if it only reports.
    pub fn refused_recently(&self, prefix: &[u8]) -> u64 {
        self.state.lock().recent.count(prefix, host::coarse_clock_ms())
    }

    /// The counts over all prefixes, for metrics.
    pub fn totals(&self) -> PrefixTotals {
        self.state.lock().totals
    }

    /// Reserves the growth of all prefixes or of none.
    fn reserve(&self, mut growths: Vec<PrefixGrowth>, limits_version: u64) -> Verdict<'_> {
        if growths.is_empty() {
            return Verdict::Admitted(None);
        }
        let mut state = self.state.lock();
        growths.iter_mut().for_each(|growth| state.leeway.extend(growth, limits_version));
        let enforced = || growths.iter().filter(|growth| !growth.limit.report_only);
        if let Some(limit) = enforced().find_map(|growth| exceeded(growth, PrefixUsage::default()))
        {
            return Verdict::Full(limit);
        }
        let reserved =
            |growth: &PrefixGrowth| state.reserved.get(&growth.prefix).copied().unwrap_or_default();
        if let Some(limit) = enforced().find_map(|growth| exceeded(growth, reserved(growth))) {
            return Verdict::Contended(limit);
        }
        let mut reported = Vec::new();
        for growth in &growths {
            let reserved = state.reserved.entry(growth.prefix.clone()).or_default();
            reported.extend(exceeded(growth, *reserved));
            *reserved = *reserved + growth.added;
        }
        state.totals.reported += u64::from(!reported.is_empty());
        drop(state);
        for limit in &reported {
            self.record(limit, "the limit is report-only, so the write is admitted");
        }
        let growth = Box::new(ReservedGrowth { limits: self, growths });
        Verdict::Admitted(Some(Reservation { _growth: growth }))
    }

    fn refuse(&self, limit: &ExceededLimit) -> Error {
        const REMEDY: &str =
            "delete keys under the prefix, or raise the limit with `quoratectl limit set`";
        self.state.lock().totals.refused += 1;
        self.record(limit, REMEDY);
        Error::ResourceExhausted(format!("{REFUSAL_PREFIX}{}; {REMEDY}", limit.describe()))
    }

    /// Counts a write above `limit`. Logs at most one line per prefix and time slot.
    fn record(&self, limit: &ExceededLimit, advice: &str) {
        let is_first = self.state.lock().recent.record(&limit.prefix, host::coarse_clock_ms());
        if is_first && let Some(suppressed) = self.log_lines.admit() {
            tracing::warn!(limit = %limit.describe(), suppressed, "a write exceeds the limit of a prefix: {advice}");
        }
    }
}

impl Drop for ReservedGrowth<'_> {
    fn drop(&mut self) {
        let mut state = self.limits.state.lock();
        for growth in &self.growths {
            let Some(reserved) = state.reserved.get_mut(&growth.prefix) else { continue };
            *reserved = *reserved - growth.added;
            if *reserved == PrefixUsage::default() {
                state.reserved.remove(&growth.prefix);
            }
        }
        drop(state);
        self.limits.released.notify_waiters();
    }
}

impl ExceededLimit {
    fn describe(&self) -> String {
        let target = LimitTarget::Prefix(self.prefix.clone());
        format!("{target} is limited to {} {}", self.value, self.unit)
    }
}

/// Keys and bytes are judged separately: a prefix with too many keys still accepts a longer value.
fn exceeded(growth: &PrefixGrowth, reserved: PrefixUsage) -> Option<ExceededLimit> {
    let total = growth.usage + reserved + growth.added;
    for (unit, limit, added, total) in [
        ("keys", growth.limit.keys, growth.added.keys, total.keys),
        ("bytes", growth.limit.bytes, growth.added.bytes, total.bytes),
    ] {
        let Some(value) = limit else { continue };
        if added > 0 && total > value {
            return Some(ExceededLimit { prefix: growth.prefix.clone(), value, unit });
        }
    }
    None
}
