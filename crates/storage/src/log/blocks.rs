//! The end of a segment as whole blocks, so that a small write reaches the disk in one step.
//!
//! A direct write must be block-aligned both in memory and in the file. The segment's last partial block is
//! therefore kept here and rewritten with the following records, as the page cache would do. The rest of the
//! records' last block is written as zeros; it never holds valid data.

use std::io;

use host::files::{BLOCK_BYTES, File};

/// Longest run of records that is written this way, bytes. Longer ones profit from the page cache.
const RECORDS_BYTES_MAX: usize = 64 << 10;

/// Buffer size: the partial block, the records, and the padding of their last block.
const BUFFER_BYTES: usize = RECORDS_BYTES_MAX + 2 * BLOCK_BYTES;

/// The block at the end of the active segment, with space for the records that follow.
pub(super) struct Blocks {
    /// One block longer than needed, so that the buffer can start at an aligned address. It is never resized, so it
    /// never moves.
    memory: Vec<u8>,
    begin: usize,
    /// Bytes of the last block that are on disk.
    held: usize,
}

impl Blocks {
    pub fn new() -> Self {
        let memory = vec![0; BUFFER_BYTES + BLOCK_BYTES];
        let begin = memory.as_ptr().align_offset(BLOCK_BYTES);
        Self { memory, begin, held: 0 }
    }

    /// Resets to an empty segment.
    pub fn clear(&mut self) {
        self.held = 0;
    }

    /// Loads the last partial block of a segment that ends at `end`.
    pub fn load(&mut self, file: &dyn File, end: u64) -> io::Result<()> {
        let held = Self::in_block(end);
        let kept = &mut self.memory[self.begin..self.begin + held];
        if file.read_at(kept, end - held as u64)? < held {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the segment is too short"));
        }
        self.held = held;
        Ok(())
    }

    /// Returns the partial block followed by `records` and padding, to be written at the start of that block.
    /// `None` if the records are too long for a direct write.
    pub fn with(&mut self, records: &[u8]) -> Option<&[u8]> {
        if records.len() > RECORDS_BYTES_MAX {
            return None;
        }
        let end = self.held + records.len();
        let whole = end.next_multiple_of(BLOCK_BYTES);
        let room = &mut self.memory[self.begin..self.begin + whole];
        room[self.held..end].copy_from_slice(records);
        room[end..].fill(0);
        Some(room)
    }

    /// Updates the partial block after `records` were written, directly or through the page cache.
    pub fn advance(&mut self, records: &[u8]) {
        let end = self.held + records.len();
        let held = end % BLOCK_BYTES;
        let kept_before = self.held.min(held.saturating_sub(records.len()));
        let room = &mut self.memory[self.begin..];
        room.copy_within(self.held - kept_before..self.held, 0);
        let from_records = held - kept_before;
        room[kept_before..held].copy_from_slice(&records[records.len() - from_records..]);
        self.held = held;
    }

    /// The start offset of the block that contains `end`.
    pub fn begin_of(end: u64) -> u64 {
        end - Self::in_block(end) as u64
    }

    fn in_block(end: u64) -> usize {
        (end % BLOCK_BYTES as u64) as usize
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Whatever was written in which way, the next write repeats the segment's own last block.
        #[test]
        fn partial_block_always_matches_the_end_of_the_segment(
            lengths in proptest::collection::vec((0usize..3 * BLOCK_BYTES, any::<u8>()), 1..30),
        ) {
            let mut segment = Vec::new();
            let mut blocks = Blocks::new();
            for (length, byte) in lengths {
                let records = vec![byte; length];
                let begin = Blocks::begin_of(segment.len() as u64) as usize;
                let written = blocks.with(&records).expect("short enough").to_vec();
                let end = segment.len();
                segment.extend_from_slice(&records);
                prop_assert_eq!(written.len() % BLOCK_BYTES, 0);
                prop_assert_eq!(&written[..segment.len() - begin], &segment[begin..]);
                prop_assert!(written[segment.len() - begin..].iter().all(|byte| *byte == 0));
                prop_assert!(begin <= end);
                blocks.advance(&records);
            }
        }
    }

    #[test]
    fn buffer_is_block_aligned() {
        let mut blocks = Blocks::new();
        let written = blocks.with(b"record").expect("short enough");
        assert_eq!(written.as_ptr().align_offset(BLOCK_BYTES), 0);
        assert_eq!(written.len(), BLOCK_BYTES);
    }

    #[test]
    fn long_records_bypass_the_buffer_but_are_tracked() {
        let mut blocks = Blocks::new();
        let records = vec![7; RECORDS_BYTES_MAX + 9];
        assert_eq!(blocks.with(&records), None);
        blocks.advance(&records);
        assert_eq!(
            blocks.with(&[8]).expect("short enough")[..11],
            [7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 0]
        );
    }
}
