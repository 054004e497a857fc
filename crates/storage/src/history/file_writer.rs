//! Appends rows to one file, and seals it.

use std::sync::Arc;

use store::Revision;

use super::block;
use super::error::{HistoryFilesError, Result};
use super::file::RowFile;
use super::footer::FooterBuilder;
use super::options::HistoryOptions;
use super::rows::{self, HistoryRow, RECORD_BYTES_MAX};

/// Finding a row decodes the headers of its block one by one.
const BLOCK_ROWS_MAX: usize = 128;
/// A file with a footer of this length is full, because the footer stays in memory until the file is sealed.
const FOOTER_BYTES_MAX: u64 = 4 << 20;
/// The most memory that the write buffer keeps between two appends.
const BUFFER_BYTES_KEPT: usize = 2 << 20;

pub(super) struct FileWriter {
    pub file: Arc<RowFile>,
    footer: FooterBuilder,
    /// The last blocks in the index, until they are written. Empty between two calls.
    buffer: Vec<u8>,
    last_append_bytes: u64,
    is_synced: bool,
    block_bytes: usize,
    sync_bytes: u64,
}

impl FileWriter {
    /// For a file without rows.
    pub fn new(file: Arc<RowFile>, options: &HistoryOptions) -> Self {
        Self {
            file,
            footer: FooterBuilder::default(),
            buffer: Vec::new(),
            last_append_bytes: 0,
            is_synced: true,
            block_bytes: options.block_bytes,
            sync_bytes: options.sync_bytes as u64,
        }
    }

    /// For an unsealed file of an earlier process. Whatever follows the rows in its index will be overwritten.
    pub fn resume(file: &Arc<RowFile>, options: &HistoryOptions) -> Result<Self> {
        let mut writer = Self::new(file.clone(), options);
        for block in file.blocks(0..writer.rows_bytes()) {
            let block = block?;
            let parsed = file.parse_rows(&block)?;
            let rows: Vec<_> = parsed.rows().collect();
            let added = writer.footer.add(block.stored_bytes, &parsed.headers, &rows);
            added.map_err(|_| file.corrupt(block.offset, "a record is not an encoded KeyValue"))?;
        }
        Ok(writer)
    }

    fn rows_bytes(&self) -> u64 {
        self.file.index.read().end().stored_bytes
    }

    /// Whether another append like the last one would take the file beyond `file_bytes`.
    pub fn is_full(&self, file_bytes: u64) -> bool {
        if self.rows_bytes() == 0 {
            return false;
        }
        let expected_bytes = self.rows_bytes() + self.last_append_bytes + self.footer.bytes();
        expected_bytes > file_bytes || self.footer.bytes() >= FOOTER_BYTES_MAX
    }

    /// Appends all rows or none. They must follow `after` and the file's rows.
    pub fn append<'a>(
        &mut self,
        rows: impl Iterator<Item = HistoryRow<'a>>,
        after: Revision,
    ) -> Result<()> {
        let (end, footer) = (self.file.index.read().end(), self.footer.savepoint());
        let outcome = self.write_rows(rows, after.max(end.last));
        if outcome.is_ok() {
            self.last_append_bytes = self.rows_bytes() - end.stored_bytes;
        } else {
            self.file.index.write().roll_back(end);
            self.footer.roll_back(footer);
        }
        self.buffer.clear();
        self.buffer.shrink_to(BUFFER_BYTES_KEPT);
        outcome
    }

    fn write_rows<'a>(
        &mut self,
        rows: impl Iterator<Item = HistoryRow<'a>>,
        mut last: Revision,
    ) -> Result<()> {
        let (mut block, mut bytes) = (Vec::new(), 0);
        for (revision, kind, record) in rows {
            check_row(revision, record, last)?;
            last = revision;
            if bytes + record.len() > self.block_bytes || block.len() == BLOCK_ROWS_MAX {
                self.add_block(&block)?;
                block.clear();
                bytes = 0;
            }
            block.push((revision, kind, record));
            bytes += record.len();
        }
        self.add_block(&block)?;
        self.write_buffer()
    }

    fn add_block(&mut self, block: &[HistoryRow<'_>]) -> Result<()> {
        if block.is_empty() {
            return Ok(());
        }
        let (headers, begin) = (rows::encode_headers(block), self.buffer.len());
        block::encode(&mut self.buffer, |payload| rows::put_payload(&headers, block, payload));
        let stored_bytes = (self.buffer.len() - begin) as u64;
        self.footer.add(stored_bytes, &headers, block)?;
        self.file.index.write().push(stored_bytes, &headers).expect("the rows were checked");
        if self.buffer.len() as u64 >= self.sync_bytes {
            self.write_buffer()?;
        }
        Ok(())
    }

    fn write_buffer(&mut self) -> Result<()> {
        let mut blocks = std::mem::take(&mut self.buffer);
        let offset = self.rows_bytes() - blocks.len() as u64;
        self.write_blocks(&mut blocks, offset)?;
        blocks.clear();
        self.buffer = blocks;
        Ok(())
    }

    /// Syncs at each multiple of `sync_bytes`, so that those fsyncs make no page be written twice.
    fn write_blocks(&mut self, blocks: &mut [u8], mut offset: u64) -> Result<()> {
        block::add_checksums(blocks, self.file.number, offset);
        let mut rest: &[u8] = blocks;
        while !rest.is_empty() {
            let until_sync_bytes = self.sync_bytes - offset % self.sync_bytes;
            let (part, later) = rest.split_at(rest.len().min(until_sync_bytes as usize));
            self.is_synced = false;
            self.file.write(part, offset)?;
            rest = later;
            offset += part.len() as u64;
            if offset.is_multiple_of(self.sync_bytes) {
                self.sync()?;
            }
        }
        Ok(())
    }

    pub fn sync(&mut self) -> Result<()> {
        if !self.is_synced {
            self.file.sync()?;
            self.is_synced = true;
        }
        Ok(())
    }

    /// Writes the footer, syncs the file and returns the footer's length. Nothing may be appended after a success.
    pub fn seal(&mut self) -> Result<u64> {
        let (mut footer, offset) = (self.footer.to_blocks(), self.rows_bytes());
        assert!(!footer.is_empty(), "a file without rows is never sealed");
        self.write_blocks(&mut footer, offset)?;
        self.sync()?;
        self.file.index.write().shrink_to_fit();
        Ok(footer.len() as u64)
    }
}

fn check_row(revision: Revision, record: &[u8], last: Revision) -> Result<()> {
    let invalid = |reason| Err(HistoryFilesError::InvalidRow { revision, reason });
    if revision <= last {
        return invalid("it does not follow the previous row");
    }
    if !revision.is_in_range() {
        return invalid("its revision is out of range");
    }
    if record.len() > RECORD_BYTES_MAX {
        return invalid("its record is too long");
    }
    Ok(())
}
