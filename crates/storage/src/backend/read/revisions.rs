//! Which revisions the database must have, so that a read of part of the history notices a missing row.
//!
//! Digests only help a reader of a whole table; a watch that catches up reads a range. The set covers the history
//! since the last compaction, as runs of transactions of equal size: a workload of single puts takes one run, and
//! the worst case takes 24 bytes for each transaction.

use std::collections::VecDeque;

use store::Revision;

/// Runs that the set keeps allocated when it shrinks.
const RUNS_KEPT: usize = 1024;

/// Revisions that were written and that compaction has not begun to remove.
#[derive(Default)]
pub(crate) struct Revisions {
    /// Ascending. The last one has one transaction, which may still grow.
    runs: VecDeque<Run>,
    /// Rows up to here may have been removed.
    removed_through: Revision,
}

/// `mains` consecutive transactions from `first.main`, each with `subs` consecutive rows from `first.sub`.
#[derive(Clone, Copy)]
struct Run {
    first: Revision,
    mains: u32,
    subs: u32,
}

impl Run {
    fn last(self) -> Revision {
        let main = self.first.main + i64::from(self.mains - 1);
        Revision::new(main, self.first.sub + i64::from(self.subs - 1))
    }

    fn is_continued_by(self, next: Self) -> bool {
        (self.first.sub, self.subs) == (next.first.sub, next.subs)
            && self.last().main + 1 == next.first.main
            && self.mains < u32::MAX
    }
}

impl Revisions {
    /// Adds a revision. One that is not newer than all others is left out, and so goes unchecked.
    pub fn push(&mut self, revision: Revision) {
        if let Some(open) = self.runs.back_mut() {
            let last = open.last();
            if revision <= last {
                return;
            }
            if revision == Revision::new(last.main, last.sub + 1) && open.subs < u32::MAX {
                open.subs += 1;
                return;
            }
            self.merge_last();
        }
        self.runs.push_back(Run { first: revision, mains: 1, subs: 1 });
    }

    fn merge_last(&mut self) {
        let Some(before) = self.runs.len().checked_sub(2) else { return };
        if self.runs[before].is_continued_by(self.runs[before + 1]) {
            self.runs[before].mains += 1;
            self.runs.pop_back();
        }
    }

    /// Stops expecting rows up to `revision`. Must be called before their removal is committed.
    pub fn forget_through(&mut self, revision: Revision) {
        self.removed_through = self.removed_through.max(revision);
        self.runs.drain(..self.runs.partition_point(|run| run.last() <= revision));
        if self.runs.len() < self.runs.capacity() / 4 {
            self.runs.shrink_to(RUNS_KEPT.max(2 * self.runs.len()));
        }
    }

    /// Takes over what a load found, unless rows were added or removed in the meantime.
    pub fn adopt(&mut self, loaded: Self) {
        if self.runs.is_empty() && self.removed_through == Revision::default() {
            *self = loaded;
        }
    }

    pub fn newest(&self) -> Option<Revision> {
        self.runs.back().map(|run| run.last())
    }

    /// The first expected revision in `(after, through]` that is not in `found`, which is ascending.
    pub fn first_missing(
        &self,
        after: Revision,
        through: Revision,
        found: impl IntoIterator<Item = Revision>,
    ) -> Option<Revision> {
        let mut expected = self.next_after(after)?;
        for revision in found {
            if revision == expected {
                expected = self.next_after(revision)?;
            }
        }
        (expected <= through).then_some(expected)
    }

    fn next_after(&self, after: Revision) -> Option<Revision> {
        let after = after.max(self.removed_through);
        let run = self.runs.get(self.runs.partition_point(|run| run.last() <= after))?;
        Some(if after < run.first {
            run.first
        } else if after.sub < run.last().sub {
            Revision::new(after.main, run.first.sub.max(after.sub + 1))
        } else {
            Revision::new(after.main + 1, run.first.sub)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn single_puts_take_no_memory() {
        let mut revisions = Revisions::default();
        (2..100_000).for_each(|main| revisions.push(Revision::new(main, 0)));
        assert_eq!(revisions.runs.len(), 2);
    }

    proptest! {
        #[test]
        fn first_missing_row_matches_a_plain_set(
            all in prop::collection::btree_set((1..12_i64, 0..3_i64), 0..36),
            hidden in prop::collection::btree_set((1..12_i64, 0..3_i64), 0..3),
            bounds in prop::array::uniform3((0..13_i64, -1..4_i64)),
        ) {
            let revision = |&(main, sub): &(i64, i64)| Revision::new(main, sub);
            let [removed, after, through] = bounds.each_ref().map(revision);
            let mut revisions = Revisions::default();
            all.iter().for_each(|row| revisions.push(revision(row)));
            revisions.forget_through(removed);
            let found = all.difference(&hidden).map(revision).filter(|row| *row > after);
            let mut missing = all.intersection(&hidden).map(revision);
            let expected = missing.find(|row| *row > after.max(removed) && *row <= through);
            prop_assert_eq!(revisions.first_missing(after, through, found), expected);
        }
    }
}
