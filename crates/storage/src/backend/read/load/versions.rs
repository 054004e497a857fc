//! Loads all versions of all keys: one thread reads and verifies them, and another indexes them.

use std::mem;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, SyncSender};
use std::thread;
use std::time::Duration;

use host::Instant;
use store::{Loader, Revision, RowKind};

use crate::backend::error::BackendError;
use crate::history::{HistoryReader, RowSummary};

/// Bytes of records that go from the reading thread to the indexing one together.
const BATCH_BYTES: usize = 128 << 10;
/// Maximum batches queued between the two threads.
const BATCHES_MAX: usize = 16;

/// Time between two log lines about the progress of a load.
const PROGRESS_PERIOD: Duration = Duration::from_secs(5);

/// The last field is the number of bytes that the record lacks.
type Batch = Vec<(Revision, RowKind, Arc<[u8]>, usize)>;

/// Adds all rows to `loader`. `path` is the database to name in an error.
pub(super) fn load(
    path: &Path,
    history: &HistoryReader,
    skips_values: bool,
    loader: &mut Loader,
) -> Result<(), BackendError> {
    let last_revision = history.last_revision()?.unwrap_or_default().main;
    let (sender, batches) = mpsc::sync_channel(BATCHES_MAX);
    thread::scope(|scope| {
        let reading = scope.spawn(move || read(history, skips_values, &sender));
        let mut logged = Instant::now();
        for batch in batches {
            for (revision, kind, record, skipped_bytes) in &batch {
                loader.partial_row(*revision, *kind, record, *skipped_bytes).map_err(|_| {
                    let reason = format!("the row of revision {revision} has no valid record");
                    BackendError::corrupt(path, reason)
                })?;
            }
            if logged.elapsed() >= PROGRESS_PERIOD {
                logged = Instant::now();
                let revision = batch.last().map(|(revision, ..)| revision.main);
                tracing::info!(revision, last_revision, "still loading the database");
            }
        }
        reading.join().expect("the reading thread does not panic")
    })
}

/// Reads all rows. Stops early if the indexing thread has failed.
fn read(
    history: &HistoryReader,
    skips_values: bool,
    sender: &SyncSender<Batch>,
) -> Result<(), BackendError> {
    let (mut batch, mut bytes) = (Batch::new(), 0);
    let mut add = |row: RowSummary<'_>| {
        batch.push((row.revision, row.kind, row.record.into(), row.skipped_bytes));
        bytes += row.record.len();
        if bytes < BATCH_BYTES {
            return ControlFlow::Continue(());
        }
        bytes = 0;
        let next = Batch::with_capacity(batch.len());
        let is_sent = sender.send(mem::replace(&mut batch, next)).is_ok();
        if is_sent { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    if skips_values {
        history.summaries(&mut add)?;
    } else {
        history.scan(Revision::default(), i64::MAX, &mut |(revision, kind, record)| {
            add(RowSummary { revision, kind, record, skipped_bytes: 0 })
        })?;
    }
    // The indexing thread reports why it has stopped.
    let _ = sender.send(batch);
    Ok(())
}
