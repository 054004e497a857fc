//! The end of a sealed file. It has an entry for each block of rows, with the rows' headers and their records without values.

use prost::encoding::{decode_varint, encode_varint};
use store::{RecordView, Revision, RowKind};

use super::block;
use super::error::{HistoryFilesError, Result};
use super::rows::{HistoryRow, RowHeader, put_with_length, take_with_length};

/// A block of the footer is closed by the entry with which it reaches this size.
const BLOCK_BYTES: usize = 64 << 10;

/// A row as [`store::Loader::partial_row`] takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowSummary<'a> {
    /// The revision of this version.
    pub revision: Revision,
    /// Whether the row is a write or a deletion.
    pub kind: RowKind,
    /// The encoded `mvccpb.KeyValue`; without its value if `skipped_bytes` is above 0.
    pub record: &'a [u8],
    /// How much longer the stored record is.
    pub skipped_bytes: usize,
}

/// The footer of a file that is being written.
#[derive(Default)]
pub(super) struct FooterBuilder {
    /// Encoded blocks, without checksums because their offset is not known yet.
    blocks: Vec<u8>,
    /// The entries of the next block.
    entries: Vec<u8>,
}

/// An earlier state of a [`FooterBuilder`].
pub(super) struct FooterSavepoint {
    blocks_bytes: usize,
    entries: Vec<u8>,
}

/// Describes one block of rows.
pub(super) struct FooterEntry<'a> {
    pub stored_bytes: u64,
    pub headers: &'a [u8],
    /// The records that [`Self::take_summary`] has not taken yet.
    summaries: &'a [u8],
}

/// Appends the entry of a block of rows to `entries`. Fails if a record is not a `KeyValue`.
pub(super) fn put_entry(
    stored_bytes: u64,
    headers: &[u8],
    rows: &[HistoryRow<'_>],
    entries: &mut Vec<u8>,
) -> Result<()> {
    let mut summaries = Vec::new();
    for &(revision, _, record) in rows {
        let Ok(view) = RecordView::parse(record) else {
            let reason = "its record is not an encoded KeyValue";
            return Err(HistoryFilesError::InvalidRow { revision, reason });
        };
        let summary = RecordView { value: &[], ..view };
        encode_varint(summary.encoded_len() as u64, &mut summaries);
        summary.write_to(&mut summaries);
    }
    encode_varint(stored_bytes, entries);
    put_with_length(headers, entries);
    put_with_length(&summaries, entries);
    Ok(())
}

impl FooterBuilder {
    /// Adds the entry of the file's next block, as [`put_entry`] has encoded it.
    pub fn add(&mut self, entry: &[u8]) {
        self.entries.extend_from_slice(entry);
        if self.entries.len() >= BLOCK_BYTES {
            self.close_block();
        }
    }

    fn close_block(&mut self) {
        if !self.entries.is_empty() {
            block::encode(&mut self.blocks, true, |payload| payload.append(&mut self.entries));
        }
    }

    /// About the length of the footer so far.
    pub fn bytes(&self) -> u64 {
        (self.blocks.len() + self.entries.len()) as u64
    }

    pub fn savepoint(&self) -> FooterSavepoint {
        FooterSavepoint { blocks_bytes: self.blocks.len(), entries: self.entries.clone() }
    }

    pub fn roll_back(&mut self, savepoint: FooterSavepoint) {
        self.blocks.truncate(savepoint.blocks_bytes);
        self.entries = savepoint.entries;
    }

    /// The whole footer, without checksums.
    pub fn to_blocks(&self) -> Vec<u8> {
        let mut copy = Self { blocks: self.blocks.clone(), entries: self.entries.clone() };
        copy.close_block();
        copy.blocks
    }
}

impl<'a> FooterEntry<'a> {
    /// Takes the next entry from the payload of a footer's block; `None` if it is malformed.
    pub fn take(payload: &mut &'a [u8]) -> Option<Self> {
        let stored_bytes = decode_varint(payload).ok()?;
        let headers = take_with_length(payload)?;
        Some(Self { stored_bytes, headers, summaries: take_with_length(payload)? })
    }

    /// Takes the summary of the next row, whose header is `header`; `None` if it is malformed.
    pub fn take_summary(&mut self, header: RowHeader) -> Option<RowSummary<'a>> {
        let record = take_with_length(&mut self.summaries)?;
        let skipped_bytes = header.record_bytes.checked_sub(record.len())?;
        Some(RowSummary { revision: header.revision, kind: header.kind, record, skipped_bytes })
    }
}
