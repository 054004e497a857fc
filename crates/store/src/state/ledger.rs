//! Deterministic accounting of the store's size, so that every member computes the same quota usage.

use std::collections::VecDeque;

/// The ledger frees memory when less than this fraction of its capacity is in use.
const SHRINK_DIVISOR: usize = 8;

/// The total record length of all rows that survive logical compaction. Physical removal is ignored, because its
/// progress differs between members and quota usage must not.
///
/// A row becomes unreachable once compaction has reached the revision that replaced it and passed the row's own
/// revision; a tombstone needs only the latter. Both revisions are known at write time, so a compaction only has to sum
/// precomputed amounts.
#[derive(Default)]
pub(crate) struct UsageLedger {
    in_use: u64,
    /// Main revision and the bytes that compaction at that revision gives back, ascending.
    doomed: VecDeque<(i64, u64)>,
    /// The sum of the bytes in `doomed`.
    history: u64,
}

impl UsageLedger {
    pub fn in_use(&self) -> u64 {
        self.in_use
    }

    /// The bytes in use that belong to replaced versions and to deletions.
    pub fn history(&self) -> u64 {
        self.history
    }

    /// See [`crate::Store::revision_that_frees`]. Considers no revision after `current`.
    pub fn revision_that_frees(&self, wanted: u64, bytes_max: u64, current: i64) -> Option<i64> {
        let (mut revision, mut freed) = (None, 0);
        for (main, bytes) in self.doomed.iter().copied() {
            if freed >= wanted || main > current || freed + bytes > bytes_max {
                break;
            }
            freed += bytes;
            revision = Some(main);
        }
        revision
    }

    /// A row was written.
    pub fn written(&mut self, bytes: u64) {
        self.in_use += bytes;
    }

    /// Records that compaction at `main` will free `bytes`. Calls arrive nearly in order: `main` is at most two below
    /// the greatest revision seen.
    pub fn free_at_compaction(&mut self, main: i64, bytes: u64) {
        self.history += bytes;
        let later = self.doomed.iter().rev().take_while(|(other, _)| *other > main).count();
        let position = self.doomed.len() - later;
        match position.checked_sub(1).map(|before| &mut self.doomed[before]) {
            Some((other, sum)) if *other == main => *sum += bytes,
            _ => self.doomed.insert(position, (main, bytes)),
        }
    }

    /// Subtracts the bytes freed by a compaction at `main`.
    pub fn compacted(&mut self, main: i64) {
        while let Some((at, bytes)) = self.doomed.front().copied() {
            if at > main {
                break;
            }
            assert!(bytes <= self.in_use, "compaction at {main} frees more bytes than are in use");
            self.in_use -= bytes;
            self.history -= bytes;
            self.doomed.pop_front();
        }
        // Shrinking copies the entries, so regular compactions, which remove about half of them, must not trigger it.
        if self.doomed.len() < self.doomed.capacity() / SHRINK_DIVISOR {
            self.doomed.shrink_to(2 * self.doomed.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaced_bytes_are_freed_when_compaction_reaches_the_replacement() {
        let mut ledger = UsageLedger::default();
        ledger.written(10);
        ledger.written(7);
        ledger.free_at_compaction(3, 10);
        ledger.free_at_compaction(4, 7);
        ledger.free_at_compaction(3, 1);
        ledger.written(1);
        ledger.compacted(2);
        assert_eq!(ledger.in_use(), 18);
        ledger.compacted(3);
        assert_eq!(ledger.in_use(), 7);
        ledger.compacted(9);
        assert_eq!(ledger.in_use(), 0);
    }

    #[test]
    fn oldest_revision_that_frees_enough_is_found() {
        let mut ledger = UsageLedger::default();
        ledger.written(200);
        for (main, bytes) in [(3, 10), (5, 10), (6, 100), (8, 10)] {
            ledger.free_at_compaction(main, bytes);
        }
        assert_eq!(ledger.history(), 130);
        assert_eq!(ledger.revision_that_frees(11, 130, 7), Some(5));
        assert_eq!(ledger.revision_that_frees(21, 130, 7), Some(6));
        assert_eq!(ledger.revision_that_frees(21, 119, 7), Some(5), "the next frees too much");
        assert_eq!(ledger.revision_that_frees(130, 130, 7), Some(6), "revision 8 is in the future");
        ledger.compacted(5);
        assert_eq!((ledger.history(), ledger.revision_that_frees(1, 99, 7)), (110, None));
    }

    #[test]
    fn compacting_a_long_history_frees_its_memory() {
        let mut ledger = UsageLedger::default();
        for main in 1..=10_000 {
            ledger.written(1);
            ledger.free_at_compaction(main, 1);
        }
        let capacity = ledger.doomed.capacity();
        ledger.compacted(5_000);
        assert_eq!(ledger.doomed.capacity(), capacity);
        ledger.compacted(9_900);
        assert!(ledger.doomed.capacity() < 1_000, "{}", ledger.doomed.capacity());
        assert_eq!(ledger.in_use(), 100);
    }
}
