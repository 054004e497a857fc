//! One open file of rows. The writer, the cleaner and the readers share it.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use host::files::File;
use parking_lot::{Mutex, RwLock};

use super::block;
use super::error::{HistoryFilesError, Result};
use super::index::Index;
use super::read_ahead::ReadAhead;
use super::rows::RowBlock;

pub(super) struct RowFile {
    pub number: u64,
    pub path: PathBuf,
    /// Never locked during I/O. It may have blocks of an append that is still running, so each reader stops at the last
    /// revision of its own list.
    pub index: RwLock<Index>,
    handle: Arc<dyn File>,
    /// The length on disk. It exceeds that in the catalogue after a crash.
    disk_bytes: AtomicU64,
    /// The last block of several rows that was read, with its number. Keys that were written together are often read together.
    recent: Mutex<Option<(usize, RowBlock)>>,
    read_ahead: Mutex<ReadAhead>,
}

/// Whether a read may wait for the disk.
#[derive(Clone, Copy)]
pub(super) enum ReadMode {
    Waiting,
    /// A block that is not wholly in the page cache gives an error, which says nothing about the file.
    CachedOnly,
}

/// A block that matches its checksum.
pub(super) struct CheckedBlock {
    pub offset: u64,
    pub stored_bytes: u64,
    pub payload: Bytes,
}

impl RowFile {
    /// The index is empty, whatever the file holds.
    pub fn new(number: u64, path: PathBuf, handle: Arc<dyn File>) -> Result<Self> {
        let bytes = handle.len().map_err(|error| HistoryFilesError::io("opening", &path, error))?;
        let (index, recent, read_ahead) = Default::default();
        Ok(Self { number, path, index, handle, disk_bytes: bytes.into(), recent, read_ahead })
    }

    pub fn disk_bytes(&self) -> u64 {
        self.disk_bytes.load(Ordering::Relaxed)
    }

    pub fn write(&self, bytes: &[u8], offset: u64) -> Result<()> {
        let outcome = self.handle.write_at(bytes, offset);
        outcome.map_err(|error| HistoryFilesError::io_or_full("writing", &self.path, error))?;
        self.disk_bytes.fetch_max(offset + bytes.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    pub fn sync(&self) -> Result<()> {
        self.handle.sync().map_err(|error| HistoryFilesError::io("syncing", &self.path, error))
    }

    /// Reads the blocks that fill `range`, which must be within the file. Ends after an error.
    pub fn blocks(&self, mut range: Range<u64>) -> impl Iterator<Item = Result<CheckedBlock>> {
        std::iter::from_fn(move || {
            if range.is_empty() {
                return None;
            }
            let block = self.first_block(&range);
            range.start =
                block.as_ref().map_or(range.end, |block| block.offset + block.stored_bytes);
            Some(block)
        })
    }

    fn first_block(&self, range: &Range<u64>) -> Result<CheckedBlock> {
        let mut header = [0; block::HEADER_BYTES];
        self.read(&mut header, range.start, ReadMode::Waiting)?;
        let stored_bytes = block::stored_bytes(&header);
        if stored_bytes > range.end - range.start {
            return Err(self.corrupt(range.start, "a block is longer than the catalogue allows"));
        }
        let stored = self.read_range(range.start..range.start + stored_bytes, ReadMode::Waiting)?;
        self.check(&stored, range.start)
    }

    /// The rows of a block of the index. The file's first `final_bytes` bytes must never change again.
    pub fn read_rows(&self, block: usize, final_bytes: u64, mode: ReadMode) -> Result<RowBlock> {
        if let Some((_, rows)) = self.recent.lock().as_ref().filter(|(it, _)| *it == block) {
            return Ok(rows.clone());
        }
        let place = self.index.read().block(block);
        let range = place.offset..place.offset + u64::from(place.stored_bytes);
        let rows = self.parse_rows(&self.read_block(range, final_bytes, mode)?)?;
        if self.index.read().headers(block) != &rows.headers[..] {
            return Err(self.corrupt(place.offset, "a block has other rows than expected"));
        }
        if rows.extent.rows > 1 {
            *self.recent.lock() = Some((block, rows.clone()));
        }
        Ok(rows)
    }

    fn read_block(
        &self,
        block: Range<u64>,
        final_bytes: u64,
        mode: ReadMode,
    ) -> Result<CheckedBlock> {
        let (offset, read) = (block.start, |range| self.read_range(range, mode));
        let stored = match mode {
            ReadMode::CachedOnly => read(block),
            ReadMode::Waiting => {
                // The lock is not held during the read, so that other readers do not wait for the disk.
                let mut ahead = std::mem::take(&mut *self.read_ahead.lock());
                let stored = ahead.read(block, final_bytes, read);
                *self.read_ahead.lock() = ahead;
                stored
            }
        };
        self.check(&stored?, offset)
    }

    fn check(&self, stored: &Bytes, offset: u64) -> Result<CheckedBlock> {
        let payload = block::decode(stored, self.number, offset);
        let payload = payload.map_err(|reason| self.corrupt(offset, reason))?;
        Ok(CheckedBlock { offset, stored_bytes: stored.len() as u64, payload })
    }

    fn read_range(&self, range: Range<u64>, mode: ReadMode) -> Result<Bytes> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.read(&mut bytes, range.start, mode)?;
        Ok(bytes.into())
    }

    fn read(&self, buffer: &mut [u8], offset: u64, mode: ReadMode) -> Result<()> {
        let outcome = match mode {
            ReadMode::Waiting => self.handle.read_at(buffer, offset),
            ReadMode::CachedOnly => self.handle.read_cached_at(buffer, offset),
        };
        match outcome {
            Ok(count) if count == buffer.len() => Ok(()),
            Ok(_) => Err(self.corrupt(offset, "the file ends within a block")),
            Err(error) => Err(HistoryFilesError::io("reading", &self.path, error)),
        }
    }

    pub fn parse_rows(&self, block: &CheckedBlock) -> Result<RowBlock> {
        RowBlock::parse(&block.payload)
            .ok_or_else(|| self.corrupt(block.offset, "a block of rows is malformed"))
    }

    pub fn corrupt(&self, offset: u64, reason: &'static str) -> HistoryFilesError {
        HistoryFilesError::Corrupt { path: self.path.clone(), offset, reason }
    }
}
