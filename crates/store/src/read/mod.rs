//! Ranges, read-only transactions, hashes and responses. Nothing here changes replicated state.

pub(crate) mod hash;
pub(crate) mod padding;
pub(crate) mod range;
pub(crate) mod reply;
pub(crate) mod response;
pub(crate) mod txn;

use std::sync::Arc;

use api::etcdserverpb::{RangeRequest, ResponseHeader};
use bytes::Bytes;

use crate::model::history::ReadError;
use crate::read::hash::HashKv;
use crate::read::range::{Direct, QuickReadLimits, RangeChunks, RangePieces, Shared, Stop};
use crate::state::shared::SharedStore;

impl SharedStore {
    /// Serves a Range and returns the encoded response. The header has the store's revision and the other fields of
    /// `header`. A long range releases the lock between batches but still reads a single revision. May block on the
    /// history, so do not call it on an async executor thread.
    ///
    /// # Errors
    /// `Compacted`, `FutureRevision`, `Corrupt`; `TooManyRequests` when thousands of long ranges are in progress; and
    /// when reading the history fails.
    pub fn range(
        &self,
        request: &RangeRequest,
        header: &ResponseHeader,
    ) -> Result<Bytes, ReadError> {
        range::respond(&Shared::new(self, None), request, header).map_err(Stop::into_error)
    }

    /// Like [`Self::range`], but blocks only on the lock. Returns `None` if the response exceeds `quick`, needs the disk,
    /// or needs more than a few rows of the history; the caller then falls back to [`Self::range`] or [`Self::range_pieces`].
    ///
    /// # Errors
    /// As [`Self::range`].
    pub fn range_quick(
        &self,
        request: &RangeRequest,
        header: &ResponseHeader,
        quick: QuickReadLimits,
    ) -> Result<Option<Bytes>, ReadError> {
        let store = self.store.read();
        match range::respond(&Direct::quick(&store, self.history(), quick), request, header) {
            Ok(encoded) => Ok(Some(encoded)),
            Err(Stop::NotQuick) => Ok(None),
            Err(Stop::Failed(error)) => Err(error),
        }
    }

    /// Like [`Self::range`], but encodes the response while it is sent. Computing its length may block on the history,
    /// so do not call this on an async executor thread.
    ///
    /// # Errors
    /// As [`Self::range`].
    pub fn range_pieces(
        self: &Arc<Self>,
        request: &RangeRequest,
        header: &ResponseHeader,
    ) -> Result<RangePieces, ReadError> {
        RangePieces::start(self, request, header).map_err(Stop::into_error)
    }

    /// Serves a RangeStream: messages of about `chunk_bytes_max` bytes, all read at one revision.
    ///
    /// # Errors
    /// As [`Self::range`]; `Unimplemented` for a custom sort order or revision filters.
    pub fn range_stream(
        self: &Arc<Self>,
        request: RangeRequest,
        header: ResponseHeader,
        chunk_bytes_max: usize,
    ) -> Result<RangeChunks, ReadError> {
        RangeChunks::start(self, &request, header, chunk_bytes_max)
    }

    /// The hash over everything readable at `revision`, 0 for now. Scans the history.
    ///
    /// # Errors
    /// `Compacted`, `FutureRevision`; and when the history fails.
    pub fn hash_kv(&self, revision: i64) -> Result<HashKv, ReadError> {
        hash::hash_kv(self, revision)
    }

    /// Like [`Self::hash_kv`], but returns the value that etcd gives its clients.
    ///
    /// # Errors
    /// As [`Self::hash_kv`].
    pub fn hash_for_clients(&self, revision: i64) -> Result<HashKv, ReadError> {
        hash::hash_for_clients(self, revision)
    }

    /// Computes the hash of a compaction at `revision`, where `before` is the previous compaction revision. Must be
    /// called before the compaction removes any row. `row_taken` is called after each row and returns whether to
    /// continue.
    ///
    /// # Errors
    /// As [`Self::hash_kv`]; `Stopped` when `row_taken` returns false.
    pub fn hash_compaction(
        &self,
        before: i64,
        revision: i64,
        row_taken: &mut dyn FnMut() -> bool,
    ) -> Result<HashKv, ReadError> {
        hash::hash_compaction(self, before, revision, row_taken)
    }
}
