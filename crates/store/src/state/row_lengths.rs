//! The lengths of all rows in revision order, read from the index alone. They determine the layout of a snapshot file.

use bytes::Bytes;

use crate::index::Bounds;
use crate::model::change::RowKind;
use crate::model::ids::Revision;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;
use crate::state::store::{NOT_COMPACTED, Store};

/// Versions that are read under one hold of the lock.
const STEP_ROWS: usize = 4_096;

/// Set in `RowLength::tagged_bytes` for a deletion. Records are far below 2 GiB.
const DELETION: u32 = 1 << 31;

/// The revision and length of a row. Takes 16 bytes, at most half of what the row takes in the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowLength {
    main: i64,
    sub: u32,
    tagged_bytes: u32,
}

/// Keeps compaction from beginning a pass over the index. Drop it soon: [`SharedStore::expire_readers`] does not end it.
pub struct TrimPause(Pin);

impl RowLength {
    /// `bytes` is as [`Self::bytes`] returns it.
    ///
    /// # Panics
    /// If the sub-revision or the length is beyond what the index holds.
    pub fn new(revision: Revision, kind: RowKind, bytes: usize) -> Self {
        let sub = u32::try_from(revision.sub).expect("the sub-revision fits the field");
        assert!(bytes < DELETION as usize, "requests are far below 2 GiB");
        let tag = if kind == RowKind::Delete { DELETION } else { 0 };
        Self { main: revision.main, sub, tagged_bytes: bytes as u32 | tag }
    }

    /// The revision of the row.
    pub fn revision(self) -> Revision {
        Revision::new(self.main, self.sub.into())
    }

    /// Whether the row is a write or a deletion.
    pub fn kind(self) -> RowKind {
        if self.tagged_bytes & DELETION == 0 { RowKind::Put } else { RowKind::Delete }
    }

    /// The length of a write's record, or of a deletion's key.
    pub fn bytes(self) -> usize {
        (self.tagged_bytes & !DELETION) as usize
    }
}

impl SharedStore {
    /// Call before a view of the history is opened, for [`Self::row_lengths`] of that view.
    pub fn pause_trimming(&self) -> TrimPause {
        TrimPause(self.pins().pin_lasting(NOT_COMPACTED))
    }

    /// The rows up to the main revision `last` that a compaction at `compacted` leaves, in revision order. `None` if a
    /// snapshot has replaced the state since `pause` began, or is replacing it.
    pub fn row_lengths(
        &self,
        pause: TrimPause,
        compacted: Option<i64>,
        last: i64,
    ) -> Option<Vec<RowLength>> {
        let compacted = compacted.unwrap_or(NOT_COMPACTED);
        // The list grows outside the lock, because that copies it.
        let (mut rows, mut step) = (Vec::new(), Vec::new());
        let mut next_key = Some(Bytes::new());
        while let Some(start) = next_key {
            next_key = self.read(|store| store.row_lengths_step(start, compacted, &mut step));
            rows.extend(step.drain(..).filter(|row| row.main <= last));
        }
        if self.is_replacing() || !pause.0.holds() {
            return None;
        }
        drop(pause);
        rows.sort_unstable();
        Some(rows)
    }
}

impl Store {
    /// Adds the rows of the first keys from `start`. Returns the next key, if there is one.
    fn row_lengths_step(
        &self,
        start: Bytes,
        compacted: i64,
        rows: &mut Vec<RowLength>,
    ) -> Option<Bytes> {
        let bounds = Bounds { start, end: None, single: false };
        let mut versions = 0;
        for entry in self.index.entries(&bounds) {
            if versions >= STEP_ROWS {
                return Some(Bytes::copy_from_slice(entry.key()));
            }
            versions += 1 + entry.spare_rows() as usize;
            for (revision, record_bytes) in entry.surviving_versions(compacted) {
                rows.push(match record_bytes {
                    Some(bytes) => RowLength::new(revision, RowKind::Put, bytes as usize),
                    None => RowLength::new(revision, RowKind::Delete, entry.key().len()),
                });
            }
        }
        None
    }
}
