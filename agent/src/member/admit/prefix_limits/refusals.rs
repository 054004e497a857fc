//! Counts the recent refusals of each prefix, without a background task.

use std::collections::BTreeMap;

use api::limits::LIMITS_MAX;

/// A refusal is remembered for this many slots of [`SLOT_MS`], including the current slot: 50 to 60 seconds.
const SLOTS: u64 = 6;
const SLOT_MS: u64 = 10_000;

/// Refusals by time slot and prefix. Holds at most [`SLOTS`] slots of [`LIMITS_MAX`] prefixes.
#[derive(Debug, Default)]
pub(super) struct RecentRefusals(BTreeMap<u64, BTreeMap<Vec<u8>, u64>>);

impl RecentRefusals {
    /// Counts one refusal. Returns whether it is the prefix's first in the current slot.
    pub fn record(&mut self, prefix: &[u8], now_ms: u64) -> bool {
        self.0.retain(|slot, _| *slot >= oldest_slot(now_ms));
        let counts = self.0.entry(now_ms / SLOT_MS).or_default();
        if let Some(count) = counts.get_mut(prefix) {
            *count += 1;
            return false;
        }
        if counts.len() < LIMITS_MAX {
            counts.insert(prefix.to_vec(), 1);
        }
        true
    }

    pub fn count(&self, prefix: &[u8], now_ms: u64) -> u64 {
        self.0.range(oldest_slot(now_ms)..).filter_map(|(_, counts)| counts.get(prefix)).sum()
    }
}

fn oldest_slot(now_ms: u64) -> u64 {
    (now_ms / SLOT_MS).saturating_sub(SLOTS - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_forgotten_after_a_minute() {
        let mut refusals = RecentRefusals::default();
        assert_eq!([0, 1, 30_000].map(|now_ms| refusals.record(b"a", now_ms)), [true, false, true]);
        assert_eq!([59_999, 60_000, 90_000].map(|now_ms| refusals.count(b"a", now_ms)), [3, 1, 0]);
        assert!(refusals.record(b"b", 90_000));
        assert_eq!(refusals.0.len(), 1);
    }
}
