//! A `RangeResponse` being encoded, with gaps for rows that still have to be loaded.

use api::etcdserverpb::ResponseHeader;
use bytes::Bytes;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, message};

use super::view::ColdRow;
use super::{Stop, View};
use crate::model::ids::Revision;
use crate::model::record::{Record, RecordView};

const TAG_HEADER: u32 = 1;
const TAG_KVS: u32 = 2;
const TAG_MORE: u32 = 3;
const TAG_COUNT: u32 = 4;

/// Tag and length in front of a row.
const ROW_FRAME_BYTES: u64 = 4;

/// Maximum bytes preallocated based only on the store's mean record size.
const FIRST_ROWS_BYTES_MAX: u64 = 512 * 1024;

/// `more` and `count` at the end.
const TAIL_BYTES: usize = 16;

/// The bytes so far. Rows are appended in order; a row whose record is not in memory leaves a gap
/// that [`Output::load_cold`] fills outside the lock.
pub(super) struct Output {
    bytes: Vec<u8>,
    gaps: Vec<Gap>,
    /// The row of each gap.
    cold: Vec<ColdRow>,
    /// Bytes that the gaps will take.
    gap_bytes: usize,
    rows: u64,
    bytes_max: usize,
    is_full: bool,
}

struct Gap {
    offset: usize,
    keys_only: bool,
}

/// Encoded length in the response of a row whose record has `record_bytes` bytes.
pub(crate) fn row_len(record_bytes: usize) -> u64 {
    (1 + encoded_len_varint(record_bytes as u64) + record_bytes) as u64
}

/// The encoded lengths of some rows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowLengths {
    pub total: u64,
    pub longest: u64,
}

impl RowLengths {
    pub fn add(&mut self, row_bytes: u64) {
        self.total += row_bytes;
        self.longest = self.longest.max(row_bytes);
    }
}

impl FromIterator<u64> for RowLengths {
    fn from_iter<I: IntoIterator<Item = u64>>(rows: I) -> Self {
        let mut lengths = Self::default();
        rows.into_iter().for_each(|row_bytes| lengths.add(row_bytes));
        lengths
    }
}

impl Output {
    /// Creates an output for about `bytes_max` bytes; a single row may be longer.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes: Vec::new(),
            gaps: Vec::new(),
            cold: Vec::new(),
            gap_bytes: 0,
            rows: 0,
            bytes_max,
            is_full: false,
        }
    }

    /// Whether another record fits; the first always does. After one record is rejected, all later ones are too.
    pub fn has_room_for(&mut self, record_bytes: u32) -> bool {
        let is_first = self.rows == 0 && self.gaps.is_empty();
        let bytes = self.bytes.len() + self.gap_bytes + record_bytes as usize;
        self.is_full |= !is_first && bytes > self.bytes_max;
        !self.is_full
    }

    /// Whether a row was refused.
    pub fn is_full(&self) -> bool {
        self.is_full
    }

    /// The header with the revision of the store at the time.
    pub fn header(&mut self, header: &ResponseHeader, revision: i64) {
        let header = ResponseHeader { revision, ..*header };
        message::encode(TAG_HEADER, &header, &mut self.bytes);
    }

    /// Appends a record, without its value if `keys_only` is set.
    pub fn record(&mut self, record: &Record, keys_only: bool) {
        if keys_only {
            let view = RecordView { value: &[], ..record.view() };
            self.view(&view);
        } else {
            self.encoded(record.as_bytes());
        }
    }

    fn encoded(&mut self, record: &[u8]) {
        self.rows += 1;
        encode_key(TAG_KVS, WireType::LengthDelimited, &mut self.bytes);
        encode_varint(record.len() as u64, &mut self.bytes);
        self.bytes.extend_from_slice(record);
    }

    /// A row made from its fields.
    pub fn view(&mut self, view: &RecordView<'_>) {
        self.rows += 1;
        encode_key(TAG_KVS, WireType::LengthDelimited, &mut self.bytes);
        encode_varint(view.encoded_len() as u64, &mut self.bytes);
        view.write_to(&mut self.bytes);
    }

    /// A row that has to be loaded.
    pub fn cold(&mut self, revision: Revision, record_bytes: u32, keys_only: bool) {
        self.gap_bytes += record_bytes as usize;
        self.gaps.push(Gap { offset: self.bytes.len(), keys_only });
        self.cold.push(ColdRow { revision, record_bytes });
    }

    pub fn has_cold(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Bytes so far.
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Loads the rows that are missing and puts them where they belong.
    pub fn load_cold<V: View>(&mut self, view: &V) -> Result<(), Stop> {
        let (gaps, cold) = (std::mem::take(&mut self.gaps), std::mem::take(&mut self.cold));
        self.gap_bytes = 0;
        let Some(first) = gaps.first() else { return Ok(()) };
        let start = first.offset;
        let tail = self.bytes.split_off(start);
        let mut copied = 0;
        view.load_each(&cold, |position, record| {
            let gap = &gaps[position];
            let upto = gap.offset - start;
            self.bytes.extend_from_slice(&tail[copied..upto]);
            copied = upto;
            self.record(record, gap.keys_only);
        })?;
        self.bytes.extend_from_slice(&tail[copied..]);
        Ok(())
    }

    /// Appends bytes that are already encoded.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Reserves capacity for `bytes` more bytes.
    pub fn expect(&mut self, bytes: usize) {
        self.bytes.reserve_exact(bytes);
    }

    /// Reserves capacity for the first rows from the store's mean record size. An overestimate is capped; after an
    /// underestimate the buffer grows.
    pub fn expect_first_rows(&mut self, rows: u64, mean_bytes: u64) {
        let bytes = rows.saturating_mul(mean_bytes + ROW_FRAME_BYTES).min(FIRST_ROWS_BYTES_MAX);
        self.bytes.reserve((bytes as usize).min(self.bytes_max) + TAIL_BYTES);
    }

    /// Reserves capacity for `rows` more rows of the mean size so far. Growing by doubling would need twice the memory
    /// of a large response.
    pub fn expect_rows(&mut self, rows: u64) {
        let Some(each) = (self.bytes.len() as u64).checked_div(self.rows) else { return };
        let more = rows.saturating_mul(each + each / 32 + 1);
        let more = usize::try_from(more).unwrap_or(0).min(self.bytes_max);
        self.bytes.reserve_exact(more + TAIL_BYTES);
    }

    /// Appends the `more` and `count` fields that follow the rows.
    pub fn end(&mut self, more: bool, count: u64) {
        if more {
            encode_key(TAG_MORE, WireType::Varint, &mut self.bytes);
            encode_varint(1, &mut self.bytes);
        }
        if count > 0 {
            encode_key(TAG_COUNT, WireType::Varint, &mut self.bytes);
            encode_varint(count, &mut self.bytes);
        }
    }

    pub fn into_bytes(self) -> Bytes {
        self.bytes.into()
    }
}
