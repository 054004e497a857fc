//! Appends rows to one file, and seals it.

use std::sync::Arc;

use store::Revision;

use super::block;
use super::encoded::{self, EncodedRows};
use super::error::Result;
use super::file::RowFile;
use super::footer::{self, FooterBuilder, FooterEntry};
use super::options::HistoryOptions;
use super::rows::HistoryRow;

/// A file with a footer of this length is full, because the footer stays in memory until the file is sealed.
const FOOTER_BYTES_MAX: u64 = 4 << 20;
/// The most memory that the write buffer keeps between two appends.
const BUFFER_BYTES_KEPT: usize = 4 << 20;

pub(super) struct FileWriter {
    pub file: Arc<RowFile>,
    footer: FooterBuilder,
    /// Kept between two calls only for its memory.
    buffer: EncodedRows,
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
            buffer: EncodedRows::default(),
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
            let mut entry = Vec::new();
            footer::put_entry(block.stored_bytes, &parsed.headers, &rows, &mut entry)
                .map_err(|_| file.corrupt(block.offset, "a record is not an encoded KeyValue"))?;
            writer.footer.add(&entry);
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
        let (mut rows, mut buffer) = (rows.peekable(), std::mem::take(&mut self.buffer));
        let outcome = self.all_or_none(|writer| {
            while rows.peek().is_some() {
                buffer.replace(&mut rows, writer.block_bytes, writer.sync_bytes as usize)?;
                writer.write_rows(&mut buffer, after)?;
            }
            Ok(())
        });
        if buffer.blocks.capacity() <= BUFFER_BYTES_KEPT {
            self.buffer = buffer;
        }
        outcome
    }

    /// As [`Self::append`], for rows that are already encoded.
    pub fn append_encoded(&mut self, mut rows: EncodedRows, after: Revision) -> Result<()> {
        self.all_or_none(|writer| writer.write_rows(&mut rows, after))
    }

    fn all_or_none(&mut self, write: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let (end, footer) = (self.file.index.read().end(), self.footer.savepoint());
        let outcome = write(self);
        if outcome.is_ok() {
            self.last_append_bytes = self.rows_bytes() - end.stored_bytes;
        } else {
            self.file.index.write().roll_back(end);
            self.footer.roll_back(footer);
        }
        outcome
    }

    fn write_rows(&mut self, rows: &mut EncodedRows, after: Revision) -> Result<()> {
        let end = self.file.index.read().end();
        rows.first.map_or(Ok(()), |first| encoded::check_order(first, after.max(end.last)))?;
        let mut entries = &rows.entries[..];
        while !entries.is_empty() {
            let before = entries;
            let entry = FooterEntry::take(&mut entries).expect("the entries were just encoded");
            let indexed = self.file.index.write().push(entry.stored_bytes, entry.headers);
            indexed.expect("the rows were checked");
            self.footer.add(&before[..before.len() - entries.len()]);
        }
        self.write_blocks(&mut rows.blocks, end.stored_bytes)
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
