//! An in-memory `History` backed by a map.

use std::collections::BTreeMap;
use std::sync::Mutex;

use quorate_store::{Change, EncodedRowVisitor, History, HistoryError, Record, Revision, RowKind};

/// All rows that the store has emitted and not removed. Those of odd revisions can be read without waiting.
#[derive(Default)]
pub struct MemoryHistory(Mutex<BTreeMap<Revision, (RowKind, Record)>>);

impl MemoryHistory {
    /// Applies the store's changes.
    pub fn take(&self, changes: &[Change]) {
        let mut rows = self.0.lock().unwrap();
        for change in changes {
            for (revision, kind, encoded) in change.rows() {
                let before = rows.insert(revision, (kind, Record::from_encoded(encoded).unwrap()));
                assert!(before.is_none(), "revision {revision} was handed out twice");
            }
            if let Change::RowsRemoved(revisions) = change {
                for revision in revisions {
                    assert!(rows.remove(revision).is_some(), "{revision} removed twice");
                }
            }
        }
    }

    pub fn rows(&self) -> Vec<(Revision, RowKind, Record)> {
        let rows = self.0.lock().unwrap();
        rows.iter().map(|(revision, (kind, record))| (*revision, *kind, record.clone())).collect()
    }
}

impl History for MemoryHistory {
    fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
        let rows = self.0.lock().unwrap();
        let row = rows.get(&revision).ok_or(HistoryError::Missing(revision))?;
        Ok(row.1.clone())
    }

    fn load_without_waiting(&self, revision: Revision) -> Option<Record> {
        self.load(revision).ok().filter(|_| revision.main % 2 == 1)
    }

    fn scan_encoded(
        &self,
        first: Revision,
        to: i64,
        visit: &mut EncodedRowVisitor<'_>,
    ) -> Result<(), HistoryError> {
        let _ = (self.rows().into_iter())
            .filter(|(revision, ..)| *revision >= first && revision.main <= to)
            .try_for_each(|(revision, kind, record)| visit(revision, kind, record.as_bytes()));
        Ok(())
    }
}
