//! Physical compaction: removes, in small steps, the rows that logical compaction made unreachable.

use crate::index::TrimCursor;
use crate::model::change::Change;
use crate::state::store::{NOT_COMPACTED, Store};

/// The progress of the physical removal of compacted versions.
pub(crate) struct Trim {
    /// The main revision of the last completed pass over the index.
    done: i64,
    /// The pass in progress: its compaction revision and its position.
    running: Option<(i64, TrimCursor)>,
}

impl Trim {
    pub fn new() -> Self {
        Self { done: NOT_COMPACTED, running: None }
    }

    /// The main revision of the last pass that has begun.
    pub fn begun(&self) -> i64 {
        self.running.as_ref().map_or(self.done, |(main, _)| *main)
    }
}

impl Store {
    /// Removes at most `rows_max` compacted rows that no reader at revision `upto` or later needs. Returns `false` when
    /// nothing is left to do for now.
    ///
    /// A pass keeps the revision it started with. That is safe for readers pinned later, because a read cannot start
    /// below the compacted revision.
    pub(crate) fn compact_step(
        &mut self,
        upto: i64,
        rows_max: usize,
        changes: &mut Vec<Change>,
    ) -> bool {
        let allowed = upto.min(self.compacted);
        let (main, mut cursor) = match self.trim.running.take() {
            Some(running) => running,
            None if allowed <= self.trim.done => return false,
            None => (allowed, TrimCursor::start()),
        };
        assert!(main <= self.compacted, "removal at {main} passes the compact revision");
        assert!(main > self.trim.done, "removal at {main} repeats a completed pass");
        let mut removed = Vec::new();
        let finished = self.index.trim(&mut cursor, main, rows_max.max(1), &mut removed);
        if !removed.is_empty() {
            changes.push(Change::RowsRemoved(removed));
        }
        if finished {
            self.trim.done = main;
        } else {
            self.trim.running = Some((main, cursor));
        }
        !finished || self.trim.done < allowed
    }

    /// The revision up to which compacted rows have left the index; -1 before the first pass. A
    /// reader that pins an older revision keeps it below [`Self::compact_revision`].
    pub fn trimmed_revision(&self) -> i64 {
        self.trim.done
    }

    /// Whether all compacted rows have left the index.
    pub fn is_trimmed(&self) -> bool {
        self.trim.running.is_none() && self.trim.done >= self.compacted
    }
}
