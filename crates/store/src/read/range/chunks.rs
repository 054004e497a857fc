//! A range as a stream of messages.

use std::sync::Arc;

use api::etcdserverpb::{RangeRequest, ResponseHeader};
use bytes::Bytes;

use super::output::Output;
use super::rows::Rows;
use super::walk::Walk;
use super::{Shared, Stop, View, check_streamable, readable_revision};
use crate::model::history::ReadError;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;

/// Rows in the first message. Small, so that the client gets data immediately.
const FIRST_CHUNK_ROWS: u64 = 10;

/// Most rows in a message, however small they are.
const CHUNK_ROWS_CEILING: u64 = 1 << 16;

/// A stream of encoded `RangeResponse` messages, all read at one revision. The last message carries the header, `more`
/// and `count`. The stream ends after the first error.
///
/// Delays physical compaction while it exists, until [`SharedStore::expire_readers`] makes it fail with `Compacted`.
pub struct RangeChunks {
    shared: Arc<SharedStore>,
    header: ResponseHeader,
    rows: Rows,
    /// Keys in the range.
    count: u64,
    /// Revision of the store when the stream began.
    now: i64,
    pin: Option<Pin>,
    chunk_rows: u64,
    chunk_bytes_max: usize,
    done: bool,
}

impl RangeChunks {
    pub(crate) fn start(
        shared: &Arc<SharedStore>,
        request: &RangeRequest,
        header: ResponseHeader,
        chunk_bytes_max: usize,
    ) -> Result<Self, ReadError> {
        check_streamable(request)?;
        let view = Shared::new(shared, None);
        let (walk, now) = view
            .with(|store| {
                let walk = Walk::start(store, request, readable_revision(store, request)?);
                view.pin(walk.main())?;
                Ok((walk, store.current))
            })
            .map_err(Stop::into_error)?;
        Ok(Self {
            shared: shared.clone(),
            header,
            count: walk.count(),
            rows: Rows::new(walk, request),
            now,
            pin: view.into_pin(),
            chunk_rows: FIRST_CHUNK_ROWS,
            chunk_bytes_max,
            done: false,
        })
    }

    fn chunk(&mut self) -> Result<Bytes, Stop> {
        // `chunk_rows` was chosen from the size of earlier rows, and these may be much longer, so cap the bytes too.
        let mut output = Output::new(self.chunk_bytes_max.saturating_mul(2));
        let view = Shared::new(&self.shared, self.pin.take());
        self.rows.fill(&view, self.chunk_rows, &mut output)?;
        if self.rows.left() == 0 {
            // Protobuf fields may appear in any order, so the header can follow the rows.
            output.header(&self.header, self.now);
            output.end(self.rows.more(), self.count);
            self.done = true;
        } else {
            self.pin = view.into_pin();
        }
        self.adapt(output.len());
        Ok(output.into_bytes())
    }

    /// Adapts the rows per message: doubles them if twice `bytes` would fit, halves them if `bytes` was too large.
    fn adapt(&mut self, bytes: usize) {
        if bytes > self.chunk_bytes_max {
            self.chunk_rows = (self.chunk_rows / 2).max(1);
        } else if bytes.saturating_mul(2) <= self.chunk_bytes_max {
            self.chunk_rows = (self.chunk_rows * 2).min(CHUNK_ROWS_CEILING);
        }
    }
}

impl Iterator for RangeChunks {
    type Item = Result<Bytes, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.done {
            return None;
        }
        let chunk = self.chunk().map_err(Stop::into_error);
        self.done |= chunk.is_err();
        Some(chunk)
    }
}
