//! The last minute of one account. The tables of `quoratectl top` keep only the busiest clients, so they cannot
//! provide it.

use client::limits::LimitUsage;
use host::Instant;

const SLICE_S: u64 = 10;

/// A whole minute, and the slice in progress.
const SLICES: usize = 7;

pub(super) struct RecentLoad {
    started: Instant,
    slices: [LoadSlice; SLICES],
    /// The second in progress, by its number since `started`.
    second: (u64, Load),
}

#[derive(Clone, Copy, Default)]
pub(super) struct Load {
    pub(super) calls: u64,
    pub(super) bytes: u64,
}

#[derive(Default)]
pub(super) struct LoadSlice {
    /// The slice's position in time since the account was created.
    number: u64,
    calls: u64,
    bytes: u64,
    /// The most calls, and the most bytes, in one second.
    peak: Load,
    pub(super) slowed: u64,
    pub(super) refused: u64,
}

impl RecentLoad {
    pub(super) fn since(started: Instant) -> Self {
        Self { started, slices: Default::default(), second: Default::default() }
    }

    /// Returns the load of the second in progress.
    pub(super) fn add(&mut self, calls: u64, bytes: u64, now: Instant) -> Load {
        let number = now.saturating_duration_since(self.started).as_secs();
        let earlier = if self.second.0 == number { self.second.1 } else { Load::default() };
        let second = Load { calls: earlier.calls + calls, bytes: earlier.bytes + bytes };
        self.second = (number, second);
        let slice = self.at(now);
        slice.calls += calls;
        slice.bytes += bytes;
        slice.peak.calls = slice.peak.calls.max(second.calls);
        slice.peak.bytes = slice.peak.bytes.max(second.bytes);
        second
    }

    pub(super) fn at(&mut self, now: Instant) -> &mut LoadSlice {
        let number = now.saturating_duration_since(self.started).as_secs() / SLICE_S;
        let slice = &mut self.slices[(number % SLICES as u64) as usize];
        if slice.number != number {
            *slice = LoadSlice { number, ..LoadSlice::default() };
        }
        slice
    }

    /// The usage without watches and leases.
    pub(super) fn usage(&self, now: Instant) -> LimitUsage {
        let age = now.saturating_duration_since(self.started);
        let current = age.as_secs() / SLICE_S;
        let (previous, oldest) =
            (current.saturating_sub(1), current.saturating_sub(SLICES as u64 - 1));
        let sum_from = |first: u64, field: fn(&LoadSlice) -> u64| -> u64 {
            self.slices.iter().filter(|slice| slice.number >= first).map(field).sum()
        };
        let window_s = (age.as_secs_f64() - (previous * SLICE_S) as f64).max(1.0);
        let per_s = |count: u64| (count as f64 / window_s).round() as u64;
        let peaks = || self.slices.iter().filter(|slice| slice.number >= oldest).map(|it| it.peak);
        LimitUsage {
            peak_calls_per_s: peaks().map(|peak| peak.calls).max().unwrap_or(0),
            peak_bytes_per_s: peaks().map(|peak| peak.bytes).max().unwrap_or(0),
            calls_per_s: per_s(sum_from(previous, |slice| slice.calls)),
            bytes_per_s: per_s(sum_from(previous, |slice| slice.bytes)),
            slowed_recently: sum_from(oldest, |slice| slice.slowed),
            refused_recently: sum_from(oldest, |slice| slice.refused),
            ..LimitUsage::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn rates_cover_two_slices_and_refusals_a_minute() {
        let start = Instant::now();
        let mut recent = RecentLoad::since(start);
        recent.add(150, 0, start);
        recent.at(start).refused += 1;
        let after = |seconds| {
            let usage = recent.usage(start + Duration::from_secs(seconds));
            (usage.calls_per_s, usage.refused_recently)
        };
        assert_eq!([0, 15, 69, 70].map(after), [(150, 1), (10, 1), (0, 1), (0, 0)]);
    }
}
