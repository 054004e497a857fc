//! Turns rows into blocks and their entries of the footer. That needs no file, so any thread can do it.

use store::Revision;

use super::error::{HistoryFilesError, Result};
use super::rows::{self, HistoryRow, RECORD_BYTES_MAX};
use super::{block, footer};

/// Finding a row decodes the headers of its block one by one.
const BLOCK_ROWS_MAX: usize = 32;
/// The most bytes of records in a block that is not compressed. More would gain nothing, and slow down each read of one row.
const SHORT_ROWS_BYTES_MAX: usize = 2 << 10;

/// Consecutive rows, ready to be appended to any file.
#[derive(Default)]
pub(crate) struct EncodedRows {
    /// Without checksums, which depend on the place in the file.
    pub(super) blocks: Vec<u8>,
    /// The footer's entry of each block.
    pub(super) entries: Vec<u8>,
    /// The revision of the first row; `None` if there is no row.
    pub(super) first: Option<Revision>,
}

impl EncodedRows {
    /// Encodes all rows, in blocks of up to `block_bytes` of records.
    pub fn new<'a>(
        rows: impl IntoIterator<Item = HistoryRow<'a>>,
        block_bytes: usize,
    ) -> Result<Self> {
        let mut encoded = Self::default();
        encoded.replace(&mut rows.into_iter().peekable(), block_bytes, usize::MAX)?;
        Ok(encoded)
    }

    /// Replaces the content with the next rows, up to the block with which it reaches `bytes_max`.
    pub(super) fn replace<'a>(
        &mut self,
        rows: &mut std::iter::Peekable<impl Iterator<Item = HistoryRow<'a>>>,
        block_bytes: usize,
        bytes_max: usize,
    ) -> Result<()> {
        self.blocks.clear();
        self.entries.clear();
        self.first = rows.peek().map(|(revision, ..)| *revision);
        let (mut block, mut last) = (Vec::new(), Revision::default());
        while self.blocks.len() < bytes_max && rows.peek().is_some() {
            let (mut bytes, mut longest) = (0, 0);
            while block.len() < BLOCK_ROWS_MAX
                && let Some(row) = rows.next_if(|(.., record)| {
                    let bytes_max = records_bytes_max(longest.max(record.len()), block_bytes);
                    block.is_empty() || bytes + record.len() <= bytes_max
                })
            {
                check_row(row, last)?;
                (last, bytes, longest) = (row.0, bytes + row.2.len(), longest.max(row.2.len()));
                block.push(row);
            }
            self.add_block(&block)?;
            block.clear();
        }
        Ok(())
    }

    fn add_block(&mut self, block: &[HistoryRow<'_>]) -> Result<()> {
        let (headers, begin) = (rows::encode_headers(block), self.blocks.len());
        let may_compress = block.iter().any(|(.., record)| block::may_compress(record.len()));
        block::encode(&mut self.blocks, may_compress, |payload| {
            rows::put_payload(&headers, block, payload);
        });
        let stored_bytes = (self.blocks.len() - begin) as u64;
        footer::put_entry(stored_bytes, &headers, block, &mut self.entries)
    }
}

/// The most bytes of records in a block whose longest record has `longest_bytes`.
fn records_bytes_max(longest_bytes: usize, block_bytes: usize) -> usize {
    if block::may_compress(longest_bytes) {
        block_bytes
    } else {
        block_bytes.min(SHORT_ROWS_BYTES_MAX)
    }
}

/// Fails unless a row of this revision may follow one of the revision `last`.
pub(super) fn check_order(revision: Revision, last: Revision) -> Result<()> {
    if revision <= last {
        let reason = "it does not follow the previous row";
        return Err(HistoryFilesError::InvalidRow { revision, reason });
    }
    Ok(())
}

fn check_row((revision, _, record): HistoryRow<'_>, last: Revision) -> Result<()> {
    check_order(revision, last)?;
    let invalid = |reason| Err(HistoryFilesError::InvalidRow { revision, reason });
    if !revision.is_in_range() {
        return invalid("its revision is out of range");
    }
    if record.len() > RECORD_BYTES_MAX {
        return invalid("its record is too long");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use store::{Record, RecordView, RowKind};

    use super::*;

    #[test]
    fn only_blocks_of_long_rows_are_large_and_compressed() {
        for (value_bytes, is_compressed, blocks) in [(220, false, 12), (1_000, true, 13)] {
            let value = vec![7; value_bytes];
            let record =
                Record::encode(&RecordView { key: b"k", value: &value, ..Default::default() });
            let rows =
                (1..=100).map(|main| (Revision::new(main, 0), RowKind::Put, record.as_bytes()));
            let encoded = EncodedRows::new(rows, 8 << 10).unwrap();
            assert_eq!(encoded.blocks.len() < 100 * value_bytes, is_compressed);
            let mut entries = &encoded.entries[..];
            assert_eq!(
                std::iter::from_fn(|| footer::FooterEntry::take(&mut entries)).count(),
                blocks
            );
        }
    }
}
