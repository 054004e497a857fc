//! Reads the values that a start has skipped: the history verifies each one, and the value cache takes those that fit.

use std::ops::ControlFlow;

use parking_lot::RwLockWriteGuard;

use crate::model::history::HistoryError;
use crate::state::shared::SharedStore;

/// Bytes of memory after which a step ends, at the next main revision.
const STEP_BYTES: usize = 8 << 20;

/// Records that are cached under one exclusive lock.
const RECORDS_PER_LOCK: usize = 256;

/// The main revisions whose values have not all been read since the start.
#[derive(Clone, Copy)]
pub(crate) struct SkippedValues {
    pub next: i64,
    pub last: i64,
    /// False once an incoming snapshot has claimed the cache's memory.
    pub fills_cache: bool,
}

impl SharedStore {
    /// Whether [`Self::read_skipped_values`] has work left. A snapshot installation ends that work.
    pub fn has_skipped_values(&self) -> bool {
        self.store.read().skipped.is_some()
    }

    /// Reads the next few megabytes of skipped values. Blocks.
    ///
    /// # Errors
    /// When a row is damaged or cannot be read. The next call repeats the step.
    pub fn read_skipped_values(&self) -> Result<(), HistoryError> {
        let Some(SkippedValues { next, last, .. }) = self.read(|store| store.skipped) else {
            return Ok(());
        };
        let (mut records, mut bytes, mut rest) = (Vec::new(), 0, None);
        let mut main = next;
        self.history().scan(next, last, &mut |revision, _, record| {
            if bytes >= STEP_BYTES && revision.main > main {
                rest = Some(revision.main);
                return ControlFlow::Break(());
            }
            (main, bytes) = (revision.main, bytes + record.memory_bytes());
            if self.read(|store| store.index.is_evicted(record.view().key, revision)) {
                records.push((revision, record));
            }
            ControlFlow::Continue(())
        })?;
        for records in records.chunks(RECORDS_PER_LOCK) {
            let mut store = self.store.write();
            let bytes_max = store.options.value_bytes_max;
            if store.skipped.is_some_and(|it| it.fills_cache) {
                records.iter().for_each(|(at, record)| store.index.cache(*at, record, bytes_max));
            }
            // After a plain unlock, this loop would take the lock again before a waiting thread wakes.
            RwLockWriteGuard::unlock_fair(store);
        }
        let mut store = self.store.write();
        store.skipped = store.skipped.zip(rest).map(|(it, next)| SkippedValues { next, ..it });
        Ok(())
    }
}
