//! A response that is encoded while it is sent.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use api::Error;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{RangeResponse, ResponseHeader, TxnResponse};
use bytes::Bytes;
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint};

use super::rows::RowRef;
use crate::model::history::{HistoryError, ReadError};
use crate::model::record::{Record, RecordView};
use crate::read::padding::Padding;
use crate::read::range::{RowLengths, row_len};
use crate::state::budget::Reservation;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;

/// `RangeResponse.kvs` and `PutResponse.prev_kv`.
const TAG_PAIRS: u32 = 2;
/// `DeleteRangeResponse.prev_kvs`.
const TAG_DELETED_PAIRS: u32 = 3;
/// `TxnResponse.responses`.
const TAG_RESPONSES: u32 = 3;

/// A response whose key-value pairs are, in part, only referred to. Holds back physical
/// compaction while it lives, as a [`crate::RangePieces`] does.
#[derive(Clone)]
pub struct Deferred {
    /// Complete except for the pairs in `rows`.
    response: Response,
    /// An error when the member could not keep the references.
    rows: Result<Arc<DeferredRows>, Error>,
}

pub(super) struct DeferredRows {
    /// Ascending by operation.
    lists: Vec<OpRows>,
    pin: Pin,
    reservation: Reservation,
}

/// The rows of one operation.
pub(super) struct OpRows {
    /// Position of the operation, counted depth first without the transactions.
    pub op: usize,
    pub keys_only: bool,
    pub rows: Vec<RowRef>,
}

impl DeferredRows {
    pub fn new(lists: Vec<OpRows>, pin: Pin, reservation: Reservation) -> Arc<Self> {
        Arc::new(Self { lists, pin, reservation })
    }

    fn load(&self, shared: &SharedStore, row: &RowRef) -> Result<Record, ReadError> {
        let revision = match row {
            RowRef::Cached(record) => return Ok(record.clone()),
            RowRef::Stored(revision, _) => *revision,
        };
        // The history may not have the rows of the last slice of commands yet.
        if let Some(record) = shared.read(|store| store.fresh(revision).cloned()) {
            return Ok(record);
        }
        match shared.history().load(revision) {
            Err(HistoryError::Missing(_)) if shared.is_replacing() || !self.pin.holds() => {
                Err(Error::Compacted.into())
            }
            loaded => Ok(loaded?),
        }
    }

    fn encoded_len(&self, shared: &SharedStore, list: &OpRows) -> Result<RowLengths, ReadError> {
        let len = |row: &RowRef| match row {
            _ if list.keys_only => Ok(without_value(&self.load(shared, row)?).encoded_len()),
            RowRef::Cached(record) => Ok(record.as_bytes().len()),
            RowRef::Stored(_, bytes) => Ok(*bytes as usize),
        };
        list.rows.iter().map(|row| len(row).map(row_len)).collect()
    }
}

impl Deferred {
    pub(super) fn new(response: Response, rows: Result<Arc<DeferredRows>, Error>) -> Self {
        Self { response, rows }
    }

    /// The response without the deferred key-value pairs.
    pub fn outline(&self) -> &Response {
        &self.response
    }

    /// The outermost header, for the caller to complete.
    pub fn header_mut(&mut self) -> &mut Option<ResponseHeader> {
        match &mut self.response {
            Response::ResponseRange(response) => &mut response.header,
            Response::ResponsePut(response) => &mut response.header,
            Response::ResponseDeleteRange(response) => &mut response.header,
            Response::ResponseTxn(response) => &mut response.header,
        }
    }

    /// Determines the length of the message. May wait for the history.
    ///
    /// # Errors
    /// `ResourceExhausted` or `TooManyRequests` when the response exceeded the member's limits, and
    /// those of [`ResponsePieces::next`]. A write has been applied regardless.
    pub fn into_pieces(self, shared: &Arc<SharedStore>) -> Result<ResponsePieces, ReadError> {
        let rows = self.rows?;
        let lengths = rows.lists.iter().map(|list| rows.encoded_len(shared, list));
        let lengths: Vec<RowLengths> = lengths.collect::<Result<_, _>>()?;
        let row_bytes_max = lengths.iter().map(|list| list.longest).max().unwrap_or(0);
        let mut layout = Layout { lists: &rows.lists, lengths: &lengths, op: 0 };
        let mut parts = VecDeque::new();
        let bytes_left = layout.message(self.response, &mut parts);
        Ok(ResponsePieces { shared: shared.clone(), rows, parts, bytes_left, row_bytes_max })
    }
}

impl PartialEq for Deferred {
    fn eq(&self, other: &Self) -> bool {
        let identity = |deferred: &Self| deferred.rows.clone().map(|rows| Arc::as_ptr(&rows));
        self.response == other.response && identity(self) == identity(other)
    }
}

impl fmt::Debug for Deferred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Deferred").field("refusal", &self.rows.as_ref().err()).finish()
    }
}

/// A part of the encoded message.
enum Part {
    Encoded(Vec<u8>),
    /// The rows of a list from position `next` on, each as field `tag`.
    Rows {
        list: usize,
        tag: u32,
        next: usize,
        /// The encoded length of those rows.
        bytes: u64,
    },
}

/// Splits a response into [`Part`]s, in the order in which prost would write the fields.
struct Layout<'a> {
    lists: &'a [OpRows],
    /// Encoded length of each list.
    lengths: &'a [RowLengths],
    op: usize,
}

impl Layout<'_> {
    /// Appends the parts of a message and returns its length.
    fn message(&mut self, response: Response, parts: &mut VecDeque<Part>) -> u64 {
        let (head, tag, tail) = match response {
            Response::ResponseTxn(txn) => return self.txn(txn, parts),
            Response::ResponsePut(put) => (put.encode_to_vec(), TAG_PAIRS, Vec::new()),
            Response::ResponseDeleteRange(delete) => {
                (delete.encode_to_vec(), TAG_DELETED_PAIRS, Vec::new())
            }
            Response::ResponseRange(RangeResponse { header, kvs, more, count }) => {
                let head = RangeResponse { header, kvs, ..Default::default() };
                let tail = RangeResponse { more, count, ..Default::default() };
                (head.encode_to_vec(), TAG_PAIRS, tail.encode_to_vec())
            }
        };
        let mut length = (head.len() + tail.len()) as u64;
        parts.push_back(Part::Encoded(head));
        if let Ok(list) = self.lists.binary_search_by_key(&self.op, |list| list.op) {
            let bytes = self.lengths[list].total;
            parts.push_back(Part::Rows { list, tag, next: 0, bytes });
            length += bytes;
        }
        parts.push_back(Part::Encoded(tail));
        self.op += 1;
        length
    }

    fn txn(&mut self, mut txn: TxnResponse, parts: &mut VecDeque<Part>) -> u64 {
        let ops = std::mem::take(&mut txn.responses);
        let mut length = txn.encoded_len() as u64;
        parts.push_back(Part::Encoded(txn.encode_to_vec()));
        for op in ops {
            // The lengths precede the content, so they are filled in afterwards.
            let position = parts.len();
            parts.push_back(Part::Encoded(Vec::new()));
            let (mut inner, mut content_bytes) = (Vec::new(), 0);
            if let Some(response) = op.response {
                let tag = response_op_tag(&response);
                content_bytes = self.message(response, parts);
                field_start(tag, content_bytes, &mut inner);
            }
            let mut prefix = Vec::new();
            field_start(TAG_RESPONSES, inner.len() as u64 + content_bytes, &mut prefix);
            prefix.extend(inner);
            length += prefix.len() as u64 + content_bytes;
            parts[position] = Part::Encoded(prefix);
        }
        length
    }
}

fn response_op_tag(response: &Response) -> u32 {
    match response {
        Response::ResponseRange(_) => 1,
        Response::ResponsePut(_) => 2,
        Response::ResponseDeleteRange(_) => 3,
        Response::ResponseTxn(_) => 4,
    }
}

/// The encoded message of a [`Deferred`] response, of known length.
pub struct ResponsePieces {
    shared: Arc<SharedStore>,
    rows: Arc<DeferredRows>,
    parts: VecDeque<Part>,
    bytes_left: u64,
    row_bytes_max: u64,
}

impl ResponsePieces {
    /// Bytes not yet returned by [`Self::next`].
    pub fn bytes_left(&self) -> u64 {
        self.bytes_left
    }

    /// The encoded length of the longest row, by which a piece may exceed the size that was asked for.
    pub fn row_bytes_max(&self) -> u64 {
        self.row_bytes_max
    }

    /// What the response takes of [`crate::Options::response_bytes_max`] while it lives.
    pub fn reserved_bytes(&self) -> usize {
        self.rows.reservation.counted_bytes()
    }

    /// The next piece, which exceeds `bytes_max` by one row at most; `None` at the end. May wait
    /// for the history.
    ///
    /// # Errors
    /// `Compacted` when the client was so slow that the rows are gone, and when the history fails.
    /// No piece follows an error.
    pub fn next(&mut self, bytes_max: usize) -> Result<Option<Bytes>, ReadError> {
        let bytes_left = std::mem::take(&mut self.bytes_left);
        if bytes_left == 0 {
            return Ok(None);
        }
        let mut piece = Vec::with_capacity(bytes_left.min(bytes_max as u64) as usize);
        if let Err(error) = self.fill(bytes_max, &mut piece) {
            // The padding must continue where the last piece has ended.
            self.parts.push_front(Part::Encoded(piece));
            return Err(error);
        }
        let left = if piece.is_empty() { None } else { bytes_left.checked_sub(piece.len() as u64) };
        let mismatch = || Error::Internal("etcdserver: row length differs from the index".into());
        self.bytes_left = left.ok_or_else(mismatch)?;
        Ok(Some(piece.into()))
    }

    /// Completes the message after [`Self::next`] has failed. Nested messages keep their lengths.
    pub fn into_padding(self) -> Padding {
        let mut padding = Padding::default();
        for part in self.parts {
            match part {
                Part::Encoded(bytes) => padding.push_encoded(bytes),
                Part::Rows { bytes, .. } => padding.push_unknown(bytes),
            }
        }
        padding
    }

    fn fill(&mut self, bytes_max: usize, piece: &mut Vec<u8>) -> Result<(), ReadError> {
        while piece.len() < bytes_max && self.append_next(piece)? {}
        Ok(())
    }

    /// Appends one encoded part or one row; false at the end.
    fn append_next(&mut self, piece: &mut Vec<u8>) -> Result<bool, ReadError> {
        match self.parts.front_mut() {
            None => return Ok(false),
            Some(Part::Encoded(bytes)) => piece.extend_from_slice(bytes),
            Some(Part::Rows { list, tag, next, bytes }) => {
                let list = &self.rows.lists[*list];
                if let Some(row) = list.rows.get(*next) {
                    let start = piece.len();
                    append_row(*tag, &self.rows.load(&self.shared, row)?, list.keys_only, piece);
                    *bytes = bytes.saturating_sub((piece.len() - start) as u64);
                    *next += 1;
                    return Ok(true);
                }
            }
        }
        self.parts.pop_front();
        Ok(true)
    }
}

fn append_row(tag: u32, record: &Record, keys_only: bool, piece: &mut Vec<u8>) {
    if keys_only {
        let view = without_value(record);
        field_start(tag, view.encoded_len() as u64, piece);
        view.write_to(piece);
    } else {
        field_start(tag, record.as_bytes().len() as u64, piece);
        piece.extend_from_slice(record.as_bytes());
    }
}

fn without_value(record: &Record) -> RecordView<'_> {
    RecordView { value: &[], ..record.view() }
}

fn field_start(tag: u32, length: u64, buffer: &mut Vec<u8>) {
    encode_key(tag, WireType::LengthDelimited, buffer);
    encode_varint(length, buffer);
}
