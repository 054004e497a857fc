//! The last minute of one account. The tables of `quoratectl top` keep only the busiest clients, so they cannot
//! provide it.

use host::Instant;

use super::CallerUsage;

const SLICE_S: u64 = 10;

/// A whole minute, and the slice in progress.
const SLICES: usize = 7;

pub(super) struct RecentLoad {
    started: Instant,
    slices: [LoadSlice; SLICES],
}

#[derive(Default)]
pub(super) struct LoadSlice {
    /// The slice's position in time since the account was created.
    number: u64,
    pub(super) calls: u64,
    pub(super) bytes: u64,
    pub(super) slowed: u64,
    pub(super) refused: u64,
}

impl RecentLoad {
    pub(super) fn since(started: Instant) -> Self {
        Self { started, slices: Default::default() }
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
    pub(super) fn usage(&self, now: Instant) -> CallerUsage {
        let age = now.saturating_duration_since(self.started);
        let current = age.as_secs() / SLICE_S;
        let (previous, oldest) =
            (current.saturating_sub(1), current.saturating_sub(SLICES as u64 - 1));
        let sum_from = |first: u64, field: fn(&LoadSlice) -> u64| -> u64 {
            self.slices.iter().filter(|slice| slice.number >= first).map(field).sum()
        };
        let window_s = (age.as_secs_f64() - (previous * SLICE_S) as f64).max(1.0);
        let per_s = |count: u64| (count as f64 / window_s).round() as u64;
        CallerUsage {
            calls_per_s: per_s(sum_from(previous, |slice| slice.calls)),
            bytes_per_s: per_s(sum_from(previous, |slice| slice.bytes)),
            slowed_recently: sum_from(oldest, |slice| slice.slowed),
            refused_recently: sum_from(oldest, |slice| slice.refused),
            ..CallerUsage::default()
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
        recent.at(start).calls += 150;
        recent.at(start).refused += 1;
        let after = |seconds| {
            let usage = recent.usage(start + Duration::from_secs(seconds));
            (usage.calls_per_s, usage.refused_recently)
        };
        assert_eq!([0, 15, 69, 70].map(after), [(150, 1), (10, 1), (0, 1), (0, 0)]);
    }
}
