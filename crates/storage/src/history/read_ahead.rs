//! Reads several blocks of a file at once, for as long as each read follows the previous one.

use std::ops::Range;

use bytes::{Buf, Bytes};

use super::error::Result;

/// The most that is read at once for shorter blocks, and that stays in memory for each file.
const BYTES_MAX: u64 = 32 << 10;

/// The bytes after the block that was read last. Each is returned only once, so a second read of a block sees the file.
#[derive(Default)]
pub(super) struct ReadAhead {
    /// The offset of `unread`.
    offset: u64,
    unread: Bytes,
    /// The length of the last read from the file.
    read_bytes: u64,
}

impl ReadAhead {
    /// The bytes of `block`, which share no memory with other blocks. Reads nothing ahead beyond `limit`.
    pub fn read(
        &mut self,
        block: Range<u64>,
        limit: u64,
        mut read_file: impl FnMut(Range<u64>) -> Result<Bytes>,
    ) -> Result<Bytes> {
        let end = self.offset + self.unread.len() as u64;
        let follows = (self.offset..=end).contains(&block.start);
        if follows && block.end <= end {
            return Ok(self.take(&block));
        }
        let ahead = block.start..limit.min(block.start + BYTES_MAX.min(2 * self.read_bytes));
        // An error may be in the later blocks, which must not fail this one.
        if follows
            && ahead.end > block.end
            && let Ok(unread) = read_file(ahead)
        {
            *self = Self { offset: block.start, read_bytes: unread.len() as u64, unread };
            return Ok(self.take(&block));
        }
        *self =
            Self { offset: block.end, unread: Bytes::new(), read_bytes: block.end - block.start };
        read_file(block)
    }

    fn take(&mut self, block: &Range<u64>) -> Bytes {
        let (start, end) =
            ((block.start - self.offset) as usize, (block.end - self.offset) as usize);
        let taken = Bytes::copy_from_slice(&self.unread[start..end]);
        self.unread.advance(end);
        self.offset = block.end;
        taken
    }
}

#[cfg(test)]
mod tests {
    use super::super::error::HistoryFilesError;
    use super::*;

    /// The lengths of the reads for blocks of 2,000 bytes at `starts`, in a file that is unreadable from `damaged` on.
    fn reads_for(starts: impl Iterator<Item = u64>, limit: u64, damaged: u64) -> Vec<u64> {
        let part = |range: Range<u64>| Bytes::from_iter(range.map(|at| (at % 251) as u8));
        let (mut ahead, mut reads) = (ReadAhead::default(), Vec::new());
        for start in starts {
            let found = ahead.read(start..start + 2_000, limit, |range| {
                reads.push(range.end - range.start);
                (range.end <= damaged).then(|| part(range)).ok_or(HistoryFilesError::ReaderEnded)
            });
            assert_eq!(found.unwrap(), part(start..start + 2_000));
        }
        reads
    }

    #[test]
    fn reads_grow_only_while_they_follow_each_other_and_end_at_the_limit() {
        let starts = (0..100_000).step_by(2_000).chain([98_000, 7_000, 50_000]);
        let expected = [2_000, 4_000, 8_000, 16_000, 32_000, BYTES_MAX, 6_000, 2_000, 2_000, 2_000];
        assert_eq!(reads_for(starts, 100_000, u64::MAX), expected);
    }

    #[test]
    fn unreadable_bytes_after_a_block_do_not_fail_it() {
        assert_eq!(reads_for([0, 2_000].into_iter(), 100_000, 4_000), [2_000, 4_000, 2_000]);
    }
}
