//! Reads rows from the history files, and from the overlay of uncommitted rows.

use std::sync::Arc;

use store::{EncodedRowVisitor, History, HistoryError, Record, Revision, RowBuffer, RowKind};

use super::Backend;
use crate::backend::read::generation::Generation;
use crate::history::{HistoryFilesError, HistoryRow, LiveBlock};

/// Rows that a scan takes from the overlay at once.
const STEP_ROWS: usize = 512;
/// Bytes of records after which such a step ends early.
const STEP_BYTES: usize = 1 << 20;

type PendingRow = (Revision, RowKind, Record);

/// The next rows of a scan. They keep no file on disk, however slow the visitor is.
enum Step {
    Stored(LiveBlock),
    /// Empty at the end.
    Pending(Vec<PendingRow>),
}

impl History for Backend {
    fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
        match self.overlay_and_files(|overlay| overlay.get(revision)) {
            (Some(record), _) => Ok(record),
            (None, generation) => self.load_stored(&generation, revision),
        }
    }

    fn load_many(&self, revisions: &[Revision]) -> Result<Vec<Record>, HistoryError> {
        let (mut records, generation) = self.overlay_and_files(|overlay| {
            revisions.iter().map(|revision| overlay.get(*revision)).collect::<Vec<_>>()
        });
        let mut missing: Vec<_> =
            revisions.iter().zip(&mut records).filter(|(_, record)| record.is_none()).collect();
        // In this order, each block is read once.
        missing.sort_unstable_by_key(|(revision, _)| **revision);
        for (revision, record) in missing {
            *record = Some(self.load_stored(&generation, *revision)?);
        }
        Ok(records.into_iter().flatten().collect())
    }

    fn load_without_waiting(&self, revision: Revision) -> Option<Record> {
        let (pending, generation) = self.overlay_and_files(|overlay| overlay.get(revision));
        pending.or_else(|| generation.history.load_cached(revision))
    }

    fn scan_encoded(
        &self,
        mut first: Revision,
        to: i64,
        visit: &mut EncodedRowVisitor<'_>,
    ) -> Result<(), HistoryError> {
        loop {
            let is_wanted =
                |(revision, ..): &HistoryRow<'_>| *revision >= first && revision.main <= to;
            let (flow, next) = match self.step(first, to)? {
                Step::Stored(block) => {
                    let mut rows = block.rows().filter(is_wanted);
                    let flow = rows.try_for_each(|(at, kind, record)| visit(at, kind, record));
                    (flow, block.next_revision())
                }
                Step::Pending(rows) => {
                    let Some((last, ..)) = rows.last() else { return Ok(()) };
                    let flow = (rows.iter())
                        .try_for_each(|(at, kind, record)| visit(*at, *kind, record.as_bytes()));
                    (flow, Revision::new(last.main, last.sub + 1))
                }
            };
            if flow.is_break() {
                return Ok(());
            }
            first = next;
        }
    }
}

impl Backend {
    /// Reads the overlay, and returns the files to read afterwards. In that order, a row that moves to the files in between is
    /// never missed.
    fn overlay_and_files<T>(&self, read: impl FnOnce(&RowBuffer) -> T) -> (T, Arc<Generation>) {
        let view = self.0.shared.view.read();
        (read(&view.overlay), view.generation.clone())
    }

    fn load_stored(
        &self,
        generation: &Generation,
        revision: Revision,
    ) -> Result<Record, HistoryError> {
        let found = generation.history.load(revision);
        let found = found.map_err(|error| self.unreadable(generation, error))?;
        found.ok_or(HistoryError::Missing(revision))
    }

    fn unreadable(&self, generation: &Generation, error: HistoryFilesError) -> HistoryError {
        HistoryError::Io(self.corruption_report(generation).pass(error.into()).to_string())
    }

    /// The next rows from `first` up to the main revision `to`.
    fn step(&self, first: Revision, to: i64) -> Result<Step, HistoryError> {
        let stored = |generation: &Generation| {
            let block = generation.history.first_block(first, to);
            block.map_err(|error| self.unreadable(generation, error))
        };
        // The overlay has only newer rows than the files, so most steps need not copy any of it.
        if let Some(block) = stored(&self.generation())? {
            return Ok(Step::Stored(block));
        }
        let (pending, generation) =
            self.overlay_and_files(|overlay| pending_rows(overlay, first, to));
        Ok(stored(&generation)?.map_or(Step::Pending(pending), Step::Stored))
    }
}

fn pending_rows(overlay: &RowBuffer, first: Revision, to: i64) -> Vec<PendingRow> {
    let rows = overlay.rows_after(Revision::new(first.main, first.sub - 1));
    let mut bytes = 0;
    rows.take(host::limit("history step rows", STEP_ROWS, 2..=16))
        .take_while(|(revision, _, record)| {
            let has_room = bytes < STEP_BYTES;
            bytes += record.as_bytes().len();
            has_room && revision.main <= to
        })
        .collect()
}
