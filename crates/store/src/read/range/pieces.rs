//! A range response that is encoded incrementally while it is sent.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::{RangeRequest, ResponseHeader};
use bytes::Bytes;

use super::ahead::RowsAhead;
use super::output::Output;
use super::rows::Rows;
use super::walk::Walk;
use super::{CHUNK_ROWS_MAX, Shared, Stop, View, readable_revision};
use crate::model::history::ReadError;
use crate::read::padding::Padding;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;

/// One encoded `RangeResponse` whose length is known up front and whose bytes are produced on demand. Memory use
/// follows the client's read rate rather than the size of the response.
///
/// Holds back physical compaction while it lives, as a [`super::RangeChunks`] does.
pub struct RangePieces {
    shared: Arc<SharedStore>,
    /// The header, before the first piece.
    head: Bytes,
    /// Precede `rows`.
    ahead: RowsAhead,
    rows: Rows,
    /// The encoded bytes that follow the rows, before the last piece.
    tail: Bytes,
    pin: Option<Pin>,
    bytes_left: u64,
    /// What was left when [`Self::next`] failed.
    missing_bytes: u64,
    row_bytes_max: u64,
    /// [`Self::next_quick`] has failed once, and would probably copy more rows in vain.
    is_slow: bool,
}

impl RangePieces {
    pub(crate) fn start(
        shared: &Arc<SharedStore>,
        request: &RangeRequest,
        header: &ResponseHeader,
    ) -> Result<Self, Stop> {
        let view = Shared::new(shared, None);
        let (walk, now) = view.with(|store| {
            let walk = Walk::start(store, request, readable_revision(store, request)?);
            view.pin(walk.main())?;
            Ok::<_, Stop>((walk, store.current))
        })?;
        let (count, is_old) = (walk.count(), walk.main() < now);
        let mut rows = Rows::new(walk, request);
        rows.prepare(&view)?;
        let ahead = match &mut rows {
            Rows::Index(walk) if is_old && walk.is_keys_only() => RowsAhead::encode(&view, walk)?,
            _ => RowsAhead::default(),
        };
        let (mut head, mut tail) = (Output::new(usize::MAX), Output::new(usize::MAX));
        head.header(header, now);
        tail.end(rows.more(), count);
        let (runs, lengths) = (ahead.lengths(), rows.encoded_len(&view)?);
        let bytes_left = (head.len() + tail.len()) as u64 + runs.total + lengths.total;
        let (head, tail, pin) = (head.into_bytes(), tail.into_bytes(), view.into_pin());
        Ok(Self {
            shared: shared.clone(),
            head,
            ahead,
            rows,
            tail,
            pin,
            bytes_left,
            missing_bytes: 0,
            row_bytes_max: lengths.longest.max(runs.longest),
            is_slow: false,
        })
    }

    /// Bytes still to come.
    pub fn bytes_left(&self) -> u64 {
        self.bytes_left
    }

    /// The encoded length of the longest row or run of rows, by which a piece may exceed the size that was asked for.
    pub fn row_bytes_max(&self) -> u64 {
        self.row_bytes_max
    }

    /// What the response takes of [`crate::Options::response_bytes_max`] while it lives.
    pub fn reserved_bytes(&self) -> usize {
        match &self.rows {
            Rows::Sorted(sorted) => sorted.reserved_bytes(),
            Rows::Index(_) | Rows::Unsorted(..) => self.ahead.reserved_bytes(),
        }
    }

    /// The next piece, of about `bytes_max` bytes; `None` at the end. May wait for the history.
    ///
    /// # Errors
    /// `Compacted` when the reader took so long that the rows are gone; and when the history fails.
    /// Nothing more comes after that.
    pub fn next(&mut self, bytes_max: usize) -> Result<Option<Bytes>, ReadError> {
        if self.bytes_left == 0 {
            return Ok(None);
        }
        let piece = self.piece(bytes_max).map_err(Stop::into_error);
        match &piece {
            Ok(piece) => self.bytes_left -= piece.len() as u64,
            Err(_) => self.missing_bytes = std::mem::take(&mut self.bytes_left),
        }
        piece.map(Some)
    }

    /// Completes the message after [`Self::next`] has failed.
    pub fn into_padding(self) -> Padding {
        let mut padding = Padding::default();
        padding.push_unknown(self.missing_bytes);
        padding
    }

    /// Whether the rows have values, and [`Self::next_quick`] has found all of them in memory so far.
    pub fn copies_cached_values(&self) -> bool {
        !self.is_slow && matches!(&self.rows, Rows::Index(walk) if !walk.is_keys_only())
    }

    /// Like [`Self::next`], but locks the store once and never waits for the history. Returns `None`, and consumes
    /// nothing, unless that gives a whole piece. [`Self::next`] then reports the end or the error.
    pub fn next_quick(&mut self, bytes_max: usize) -> Option<Bytes> {
        if self.is_slow || self.bytes_left == 0 || !self.ahead.is_empty() {
            return None;
        }
        let Some((piece, walk)) = self.cached_piece(bytes_max) else {
            self.is_slow = true;
            return None;
        };
        self.head = Bytes::new();
        self.rows = Rows::Index(walk);
        self.bytes_left -= piece.len() as u64;
        if self.bytes_left == 0 {
            self.pin = None;
        }
        Some(piece)
    }

    /// The next piece and the position after it, if one batch of rows in memory fills or ends the piece.
    fn cached_piece(&self, bytes_max: usize) -> Option<(Bytes, Walk)> {
        let Rows::Index(walk) = &self.rows else { return None };
        let (mut walk, pin) = (walk.clone(), self.pin.as_ref()?);
        let mut output = Output::new(bytes_max);
        output.expect(self.bytes_left.min(bytes_max as u64) as usize);
        output.raw(&self.head);
        self.shared
            .read(|store| pin.holds().then(|| walk.fill(store, CHUNK_ROWS_MAX, &mut output)))?;
        let is_last = walk.rows_left() == 0;
        if output.has_cold() || !(is_last || output.is_full()) {
            return None;
        }
        if is_last {
            output.raw(&self.tail);
        }
        if !self.has_announced_length(&output, is_last) {
            return None;
        }
        Some((output.into_bytes(), walk))
    }

    /// The response's length has already been sent, so any other length would corrupt the message framing.
    fn has_announced_length(&self, piece: &Output, is_last: bool) -> bool {
        let bytes = piece.len() as u64;
        if is_last { bytes == self.bytes_left } else { bytes < self.bytes_left }
    }

    fn piece(&mut self, bytes_max: usize) -> Result<Bytes, Stop> {
        let mut output = Output::new(bytes_max);
        output.expect(self.bytes_left.min(bytes_max as u64) as usize);
        output.raw(&std::mem::take(&mut self.head));
        let view = Shared::new(&self.shared, self.pin.take());
        if self.ahead.fill(bytes_max, &mut output) {
            self.rows.fill(&view, u64::MAX, &mut output)?;
        }
        let is_last = self.ahead.is_empty() && self.rows.left() == 0;
        if is_last {
            output.raw(&self.tail);
        } else {
            self.pin = view.into_pin();
        }
        if !self.has_announced_length(&output, is_last) {
            let text = "etcdserver: row length differs from the index".to_owned();
            return Err(Error::Internal(text).into());
        }
        Ok(output.into_bytes())
    }
}
