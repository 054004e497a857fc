//! Encodes and compresses batches of rows on all cores, and returns them in order.

use std::collections::VecDeque;
use std::io;

use host::thread::{Receiver, oneshot};
use store::{Revision, RowKind};

use crate::history::{EncodedRows, HistoryFilesError};

/// The most batches, and bytes of their records, that are being encoded or wait to be written. Encoding them takes about as
/// long as one fsync of a new database.
const BATCHES_MAX: usize = 8;
const BYTES_MAX: usize = 12 << 20;

/// A version of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BulkRow {
    /// The revision of this version.
    pub revision: Revision,
    /// Whether the row is a write or a deletion.
    pub kind: RowKind,
    /// The encoded `mvccpb.KeyValue`.
    pub record: Vec<u8>,
}

/// Each batch has a thread, which ends by itself if the encoder is dropped.
pub(super) struct ParallelEncoder {
    block_bytes: usize,
    /// The oldest first.
    batches: VecDeque<Batch>,
}

struct Batch {
    record_bytes: usize,
    encoded: Receiver<Result<EncodedRows, HistoryFilesError>>,
}

impl ParallelEncoder {
    pub fn new(block_bytes: usize) -> Self {
        Self { block_bytes, batches: VecDeque::new() }
    }

    /// Begins to encode a batch of about a MiB.
    pub fn start(&mut self, rows: Vec<BulkRow>) -> io::Result<()> {
        let record_bytes = rows.iter().map(|row| row.record.len()).sum();
        let ((sender, encoded), block_bytes) = (oneshot(), self.block_bytes);
        let encode = move || {
            let rows = rows.iter().map(|row| (row.revision, row.kind, &row.record[..]));
            sender.send(EncodedRows::new(rows, block_bytes));
        };
        if host::processors() > 1 {
            host::thread::spawn("encode", encode)?;
        } else {
            encode();
        }
        self.batches.push_back(Batch { record_bytes, encoded });
        Ok(())
    }

    /// Whether a batch has not been taken yet.
    pub fn is_working(&self) -> bool {
        !self.batches.is_empty()
    }

    /// Whether a batch must be taken before the next one is started.
    pub fn is_full(&self) -> bool {
        let bytes: usize = self.batches.iter().map(|batch| batch.record_bytes).sum();
        self.batches.len() >= BATCHES_MAX || bytes >= BYTES_MAX
    }

    /// Waits for the oldest batch. Returns no rows if there is none.
    pub fn take_oldest(&mut self) -> Result<EncodedRows, HistoryFilesError> {
        let Some(batch) = self.batches.pop_front() else { return Ok(EncodedRows::default()) };
        batch.encoded.wait().expect("the encoding thread does not panic")
    }
}
