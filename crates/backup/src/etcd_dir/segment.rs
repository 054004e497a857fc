//! One file of etcd's log, record by record.
//!
//! ```text
//! offset  size  field
//!      0     8  little endian: length of the record in the lower 56 bits; when the highest bit is set,
//!               bits 56 to 58 are the bytes of padding behind it. 0: nothing follows
//!      8     n  record, then the padding
//! ```

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::Message;

use super::messages::{CHECKSUM, Record};

const LENGTH_BYTES: u64 = 8;
/// The disk's atomic write unit. An all-zero sector inside a record indicates a torn write.
const SECTOR_BYTES: u64 = 512;

/// The position of a record in the WAL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordLocation {
    pub segment: usize,
    pub at: u64,
    pub bytes: u32,
}

/// Why the next record cannot be read.
#[derive(Debug)]
pub(crate) enum SegmentError {
    /// The last write was incomplete.
    Torn,
    /// The record was written completely but is corrupt.
    Damaged(String),
    Io(io::Error),
}

impl From<io::Error> for SegmentError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// A sequential reader of one WAL segment.
pub(crate) struct Segment {
    pub path: PathBuf,
    reader: BufReader<File>,
    bytes: u64,
    at: u64,
    /// Running CRC32C over all record data so far, including earlier segments.
    checksum: u32,
}

impl Segment {
    /// Opens a segment. `checksum` is the final checksum of the previous segment, or 0 for the first.
    pub fn open(path: &Path, checksum: u32) -> io::Result<Self> {
        let file = File::open(path)?;
        let bytes = file.metadata()?.len();
        let reader = BufReader::with_capacity(1 << 20, file);
        Ok(Self { path: path.to_owned(), reader, bytes, at: 0, checksum })
    }

    /// The running checksum, to be passed to the next segment.
    pub fn checksum(&self) -> u32 {
        self.checksum
    }

    /// The next record with its file offset and length; `None` at the end.
    pub fn next(&mut self) -> Result<Option<(Record, u64, u32)>, SegmentError> {
        if self.bytes - self.at < LENGTH_BYTES {
            return if self.at == self.bytes { Ok(None) } else { Err(SegmentError::Torn) };
        }
        let mut length = [0; LENGTH_BYTES as usize];
        self.reader.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        if length == 0 {
            return Ok(None);
        }
        let record_bytes = length & ((1 << 56) - 1);
        let padding = if length >> 63 == 1 { (length >> 56) & 7 } else { 0 };
        let start = self.at + LENGTH_BYTES;
        if record_bytes > self.bytes - start || padding > self.bytes - start - record_bytes {
            return Err(SegmentError::Torn);
        }
        let mut data = vec![0; (record_bytes + padding) as usize];
        self.reader.read_exact(&mut data)?;
        let record = self.checked(Bytes::from(data), record_bytes as usize, start)?;
        self.at = start + record_bytes + padding;
        let bytes = u32::try_from(record_bytes);
        Ok(Some((
            record,
            start,
            bytes.map_err(|_| self.damaged("exceeds the maximum record size"))?,
        )))
    }

    fn checked(&mut self, data: Bytes, length: usize, start: u64) -> Result<Record, SegmentError> {
        let is_torn = has_empty_sector(&data, start);
        let flaw = |flaw: SegmentError| if is_torn { SegmentError::Torn } else { flaw };
        let Ok(record) = Record::decode(data.slice(..length)) else {
            return Err(flaw(self.damaged("cannot be decoded")));
        };
        if record.kind == CHECKSUM {
            // The oldest retained segment has no predecessor to compare with, so its checksum record seeds the chain.
            if self.checksum != 0 && record.checksum != self.checksum {
                return Err(
                    self.damaged("does not continue the checksum of the preceding WAL segment")
                );
            }
            self.checksum = record.checksum;
            return Ok(record);
        }
        let checksum = crc32c::crc32c_append(self.checksum, &record.data);
        if checksum != record.checksum {
            return Err(flaw(self.damaged("has a wrong checksum")));
        }
        self.checksum = checksum;
        Ok(record)
    }

    fn damaged(&self, what: &str) -> SegmentError {
        SegmentError::Damaged(format!("the record at byte {} {what}", self.at))
    }
}

/// Whether the part of `data` in any one sector is all zeros. `start` is the file offset of `data`.
fn has_empty_sector(data: &[u8], start: u64) -> bool {
    let first = ((SECTOR_BYTES - start % SECTOR_BYTES) as usize).min(data.len());
    let (head, rest) = data.split_at(first);
    let is_empty = |sector: &[u8]| !sector.is_empty() && sector.iter().all(|byte| *byte == 0);
    is_empty(head) || rest.chunks(SECTOR_BYTES as usize).any(is_empty)
}

/// Rereads a record that has already been verified.
pub(crate) fn read_again(file: &File, place: RecordLocation) -> io::Result<Record> {
    let mut data = vec![0; place.bytes as usize];
    file.read_exact_at(&mut data, place.at)?;
    Record::decode(Bytes::from(data)).map_err(io::Error::other)
}
