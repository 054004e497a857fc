//! Reads ahead for as long as a walk moves forward through the file.

use std::os::unix::fs::FileExt;

use super::Reader;
use super::error::ReadError;

/// The longest read ahead. It fits the CPU's cache.
const WINDOW_BYTES_MAX: usize = 256 << 10;
/// A read that skips at most this many bytes still moves forward: a branch page or free pages may lie in between.
const GAP_BYTES_MAX: u64 = 16 << 10;

/// The bytes that were read last. Each read that follows them is twice as long, and any other has only its own length, so
/// scattered pages cost no more than they would without it.
pub(super) struct Window<'a> {
    pub reader: &'a Reader,
    start: u64,
    /// The first `filled` bytes are valid.
    buffer: Vec<u8>,
    filled: usize,
}

impl<'a> Window<'a> {
    pub fn new(reader: &'a Reader) -> Self {
        Self { reader, start: 0, buffer: Vec::new(), filled: 0 }
    }

    /// The `bytes` bytes at offset `at`, which must be within the database.
    pub fn read(&mut self, at: u64, bytes: usize) -> Result<Vec<u8>, ReadError> {
        if bytes >= WINDOW_BYTES_MAX {
            let mut long = vec![0; bytes];
            return self.reader.read_at(at, &mut long).map(|()| long);
        }
        let end = self.start + self.filled as u64;
        if at < self.start || at + bytes as u64 > end {
            let moves_forward = (self.start..=end + GAP_BYTES_MAX).contains(&at);
            let ahead = if moves_forward { WINDOW_BYTES_MAX.min(2 * self.filled) } else { 0 };
            let ahead = self.reader.database_bytes().saturating_sub(at).min(ahead as u64);
            self.fill(at, bytes.max(ahead as usize))?;
        }
        Ok(self.buffer[(at - self.start) as usize..][..bytes].to_vec())
    }

    fn fill(&mut self, at: u64, bytes: usize) -> Result<(), ReadError> {
        self.buffer.resize(bytes.max(self.buffer.len()), 0);
        (self.start, self.filled) = (at, 0);
        self.reader.read_at(at, &mut self.buffer[..bytes])?;
        self.filled = bytes;
        Ok(())
    }
}

impl Reader {
    fn read_at(&self, at: u64, bytes: &mut [u8]) -> Result<(), ReadError> {
        let read = self.file.read_exact_at(bytes, at);
        read.map_err(|error| ReadError::io("reading", &self.path, error))?;
        self.cipher.iter().for_each(|cipher| cipher.apply(at, bytes));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Writer;

    #[test]
    fn window_grows_only_while_reads_move_forward_and_ends_with_the_database() {
        let mut writer = Writer::new(tempfile::NamedTempFile::new().unwrap()).unwrap();
        let mut bucket = writer.bucket(b"key").unwrap();
        for key in 0..1_000_u32 {
            bucket.put(&key.to_be_bytes(), &key.to_le_bytes().repeat(300)).unwrap();
        }
        bucket.finish().unwrap();
        let file = writer.finish().unwrap().sink;
        let (reader, content) = (Reader::open(&file).unwrap(), std::fs::read(&file).unwrap());
        let mut window = Window::new(&reader);
        let mut read = |at: usize, bytes| {
            assert!(window.read(at as u64, bytes).unwrap() == content[at..at + bytes], "at {at}");
            window.filled
        };
        let forward = (0..content.len()).step_by(4096).map(|at| read(at, 4096));
        assert_eq!(forward.max(), Some(WINDOW_BYTES_MAX));
        for at in [500_000, 7, 900_000] {
            assert_eq!(read(at, 4096), 4096);
        }
        read(1, WINDOW_BYTES_MAX + 1);
    }
}
