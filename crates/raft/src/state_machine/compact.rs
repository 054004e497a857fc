//! Physical compaction, a step at a time.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use parking_lot::MutexGuard;
use storage::{Batch, LogPosition};
use store::{Change, Revision};

use super::state::MachineState;
use crate::log::to_position;

/// Rows that are sorted together at most: 64 MB, less than they took in the index. This covers five minutes of 13,000 updates
/// per second.
const SORTED_ROWS_MAX: usize = 4_000_000;

/// Rows in one batch for the database at most, so that a batch always fits its queue.
const BATCH_ROWS_MAX: usize = 10_000;

/// Index scans per step.
const SCANS_PER_STEP: usize = 8;

/// Rows that were removed from the index but are still in the database.
///
/// They are found in key order but stored in revision order. Removing them as they are found would change the catalogue entry
/// of every history file in each commit, and make the cleaner copy rows that are about to go. Revision order also ensures that a
/// tombstone is never removed before the rows that it hides.
#[derive(Default)]
pub(super) struct PendingRowDeletions {
    rows: BinaryHeap<Reverse<Revision>>,
    /// The rows are being deleted. None is added until all are gone.
    are_leaving: bool,
}

impl PendingRowDeletions {
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl MachineState {
    /// Removes at most `rows_max` rows that compactions up to `upto` made obsolete. Returns `false` only if this
    /// call found none left, apart from rows that a reader pins.
    /// The rows leave the database with the next batch;
    /// deletions lost in a crash are found again at the next start. Blocks; may be called from any thread.
    ///
    /// No entry is applied during a scan or a removal. Otherwise rows that have not reached the database yet could
    /// be removed and then reappear. The batch could also carry a position older than rows in the database, which a
    /// restart would then apply twice.
    pub(crate) fn compact_step(&self, upto: i64, rows_max: usize) -> bool {
        let mut removals = self.changing.lock();
        for _ in 0..SCANS_PER_STEP {
            if removals.are_leaving {
                let Some(applied) = self.applied() else { return false };
                self.remove_rows(&mut removals, to_position(applied), rows_max);
                // These rows may belong to an earlier compaction. Only another scan of the index shows whether a
                // later one was applied, or a reader finished, since they were found.
                return true;
            }
            let has_more = self.find_rows(&mut removals, upto, rows_max);
            if !has_more && removals.is_empty() {
                return false;
            }
            removals.are_leaving = !has_more || removals.rows.len() >= SORTED_ROWS_MAX;
            MutexGuard::bump(&mut removals);
        }
        true
    }

    /// Moves rows from the index to `removals`. Returns whether the index may have more.
    fn find_rows(&self, removals: &mut PendingRowDeletions, upto: i64, rows_max: usize) -> bool {
        let mut changes = Vec::new();
        let has_more = self.store.compact_step(upto, rows_max, &mut changes);
        for change in changes {
            let Change::RowsRemoved(rows) = change else {
                unreachable!("compaction only removes rows")
            };
            removals.rows.extend(rows.into_iter().map(Reverse));
        }
        has_more
    }

    fn remove_rows(
        &self,
        removals: &mut PendingRowDeletions,
        position: LogPosition,
        rows_max: usize,
    ) {
        let count = rows_max.clamp(1, BATCH_ROWS_MAX);
        let next = || removals.rows.pop().map(|Reverse(row)| row);
        let rows: Vec<Revision> = std::iter::from_fn(next).take(count).collect();
        self.hooks.rows_removed(rows.len());
        let changes = vec![Change::RowsRemoved(rows)];
        self.backend.enqueue(Batch { position, membership: None, changes });
        if removals.is_empty() {
            *removals = PendingRowDeletions::default();
        }
    }
}
