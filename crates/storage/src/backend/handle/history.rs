//! Reads rows from the history files, and from the overlay of uncommitted rows.

use std::ops::ControlFlow;

use store::{History, HistoryError, Record, Revision, RowBuffer, RowKind};

use super::Backend;
use crate::backend::error::BackendError;
use crate::backend::read::generation::Generation;

/// Rows read at once. The visitor runs between such steps, so a slow one keeps no file on disk.
const STEP_ROWS: usize = 512;
/// Bytes of records after which a step ends early.
const STEP_BYTES: usize = 1 << 20;

type StoredRow = (Revision, RowKind, Record);

impl History for Backend {
    fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
        let generation = {
            let view = self.0.shared.view.read();
            if let Some(record) = view.overlay.get(revision) {
                return Ok(record);
            }
            view.generation.clone()
        };
        let found = generation.history.load(revision);
        let found = found.map_err(|error| self.unreadable(&generation, error.into()))?;
        found.ok_or(HistoryError::Missing(revision))
    }

    fn scan(
        &self,
        from: i64,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        self.scan_from(Revision::new(from, 0), to, visit)
    }

    fn scan_from(
        &self,
        mut first: Revision,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        loop {
            let rows = self.step(first, to)?;
            let Some((last, ..)) = rows.last() else { return Ok(()) };
            first = Revision::new(last.main, last.sub + 1);
            for (revision, kind, record) in rows {
                if visit(revision, kind, record).is_break() {
                    return Ok(());
                }
            }
        }
    }
}

impl Backend {
    fn unreadable(&self, generation: &Generation, error: BackendError) -> HistoryError {
        HistoryError::Io(self.corruption_report(generation).pass(error).to_string())
    }

    /// The next rows from `first` up to the main revision `to`; empty at the end. The overlay is read first, so a row that
    /// moves to the files in between is never missed.
    fn step(&self, first: Revision, to: i64) -> Result<Vec<StoredRow>, HistoryError> {
        let (pending, generation) = {
            let view = self.0.shared.view.read();
            (pending_rows(&view.overlay, first, to), view.generation.clone())
        };
        let stored = stored_rows(&generation, first, to);
        let stored = stored.map_err(|error| self.unreadable(&generation, error))?;
        Ok(if stored.is_empty() { pending } else { stored })
    }
}

/// The rows of one step so far.
struct Step {
    rows: Vec<StoredRow>,
    rows_max: usize,
    bytes: usize,
}

impl Step {
    fn new() -> Self {
        let rows_max = host::limit("history step rows", STEP_ROWS, 2..=16);
        Self { rows: Vec::new(), rows_max, bytes: 0 }
    }

    fn push(&mut self, row: StoredRow) -> ControlFlow<()> {
        self.bytes += row.2.as_bytes().len();
        self.rows.push(row);
        let is_full = self.rows.len() == self.rows_max || self.bytes >= STEP_BYTES;
        if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}

fn pending_rows(overlay: &RowBuffer, first: Revision, to: i64) -> Vec<StoredRow> {
    let mut step = Step::new();
    let rows = overlay.rows_after(Revision::new(first.main, first.sub - 1));
    let _ =
        rows.take_while(|(revision, ..)| revision.main <= to).try_for_each(|row| step.push(row));
    step.rows
}

fn stored_rows(
    generation: &Generation,
    first: Revision,
    to: i64,
) -> Result<Vec<StoredRow>, BackendError> {
    let (mut step, mut invalid) = (Step::new(), None);
    generation.history.reader().scan(first, to, &mut |(revision, kind, record)| {
        let Ok(record) = Record::from_encoded(record) else {
            invalid = Some(format!("the row of revision {revision} has no valid record"));
            return ControlFlow::Break(());
        };
        step.push((revision, kind, record))
    })?;
    invalid.map_or(Ok(step.rows), |reason| Err(BackendError::corrupt(&generation.path, reason)))
}
