//! Physical compaction, a step at a time.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use parking_lot::MutexGuard;
use storage::Batch;
use store::{Change, Revision};

use super::state::MachineState;
use crate::log::to_position;

/// Rows that are sorted together at most: 16 MB.
const SORTED_ROWS_MAX: usize = 1_000_000;

/// Finding rows costs less than deleting them: a step looks this many times.
const LOOKS_PER_STEP: usize = 8;

/// Rows that the index has given up and the database still has.
///
/// They are found by key and stored by revision. Deleted as they are found, each would have a page written;
/// in order of revision, a page is written once. That order also lets no deletion go before what it has deleted.
#[derive(Default)]
pub(super) struct Removals {
    rows: BinaryHeap<Reverse<Revision>>,
    /// None is added until all are gone.
    are_leaving: bool,
    /// The index may have more.
    are_partial: bool,
}

impl Removals {
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl MachineState {
    /// Removes at most `rows_max` rows that compactions up to `upto` gave up. Returns whether more
    /// are left. The rows leave the database with the next batch; what a crash undoes is found
    /// again at the next start. Blocks; may be called from any thread.
    ///
    /// Nothing is applied during a look or a removal. Otherwise rows could be removed that have not reached the
    /// database yet, and come back; and the batch would carry a position older than rows that are
    /// in the database, which a restart would then apply a second time.
    pub(crate) fn compact_step(&self, upto: i64, rows_max: usize) -> bool {
        let mut removals = self.changing.lock();
        for _ in 0..LOOKS_PER_STEP {
            if removals.are_leaving {
                return self.remove_rows(&mut removals, rows_max);
            }
            self.find_rows(&mut removals, upto, rows_max);
            MutexGuard::bump(&mut removals);
        }
        true
    }

    fn find_rows(&self, removals: &mut Removals, upto: i64, rows_max: usize) {
        let mut changes = Vec::new();
        removals.are_partial = self.store.compact_step(upto, rows_max, &mut changes);
        for change in changes {
            let Change::RowsRemoved(rows) = change else { unreachable!("compaction only removes") };
            removals.rows.extend(rows.into_iter().map(Reverse));
        }
        removals.are_leaving = !removals.are_partial || removals.rows.len() >= SORTED_ROWS_MAX;
    }

    fn remove_rows(&self, removals: &mut Removals, rows_max: usize) -> bool {
        let Some(applied) = self.applied() else { return false };
        let oldest = std::iter::from_fn(|| removals.rows.pop()).take(rows_max.max(1));
        let rows: Vec<Revision> = oldest.map(|Reverse(row)| row).collect();
        if !rows.is_empty() {
            self.hooks.rows_removed(rows.len());
            let (position, changes) = (to_position(applied), vec![Change::RowsRemoved(rows)]);
            self.backend.enqueue(Batch { position, membership: None, changes });
        }
        !removals.is_empty() || std::mem::take(removals).are_partial
    }
}
