//! Read-ahead for scans that move backwards through the database file.
//!
//! SQLite reuses freed pages last first. After a compaction, rows with ascending revisions therefore lie in descending
//! pages, and the kernel reads ahead only forwards. Without this module, a start, a snapshot or the next compaction
//! waits for the disk once per page.

use std::cell::RefCell;
use std::ffi::c_int;
use std::num::NonZeroU64;
use std::os::fd::{AsRawFd, BorrowedFd};

use rustix::fs::{Advice, fadvise};

const PAGE_BYTES: u64 = 4096;
/// Each page of a block is one bit of [`Block::pages_read`].
const BLOCK_BYTES: u64 = u64::BITS as u64 * PAGE_BYTES;
/// A thread that reads this many different pages of a block is scanning. Finding or deleting one row reads fewer.
const SCAN_PAGES: u32 = 8;
/// Blocks before the scanned one that are requested with it.
const BLOCKS_AHEAD: u64 = 2;
/// A scan alternates between tables and the inner pages of their trees.
const BLOCKS_TRACKED: usize = 32;

thread_local! {
    static RECENT: RefCell<RecentBlocks> = RefCell::default();
}

#[derive(Clone, Copy, Default)]
struct Block {
    file: c_int,
    number: u64,
    pages_read: u64,
}

/// The blocks that one thread has last begun to read.
#[derive(Default)]
struct RecentBlocks {
    blocks: [Block; BLOCKS_TRACKED],
    oldest: usize,
}

impl RecentBlocks {
    /// Records the read of a page. Returns the number of its block if this read shows that the block is being scanned.
    fn note(&mut self, file: c_int, offset: u64) -> Option<u64> {
        let number = offset / BLOCK_BYTES;
        let known = self.blocks.iter().position(|it| (it.file, it.number) == (file, number));
        let slot = known.unwrap_or(self.oldest);
        if known.is_none() {
            self.blocks[slot] = Block { file, number, pages_read: 0 };
            self.oldest = (slot + 1) % BLOCKS_TRACKED;
        }
        let pages_read = &mut self.blocks[slot].pages_read;
        let page = 1 << (offset % BLOCK_BYTES / PAGE_BYTES);
        let is_new = *pages_read & page == 0;
        *pages_read |= page;
        (is_new && pages_read.count_ones() == SCAN_PAGES).then_some(number)
    }
}

/// Called before each of SQLite's reads.
pub(super) fn note_read(file: BorrowedFd<'_>, offset: u64, bytes: usize) {
    // The pages in the write-ahead file are not aligned.
    if bytes as u64 == PAGE_BYTES
        && offset.is_multiple_of(PAGE_BYTES)
        && let Some(scanned) =
            RECENT.with_borrow_mut(|recent| recent.note(file.as_raw_fd(), offset))
    {
        // One call per block, because the kernel truncates a long range. A failure costs only speed.
        for block in (scanned.saturating_sub(BLOCKS_AHEAD)..=scanned).rev() {
            let _ =
                fadvise(file, block * BLOCK_BYTES, NonZeroU64::new(BLOCK_BYTES), Advice::WillNeed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::tests::{batch, directory, flush, open, row, scan};

    fn scanned(pages: impl Iterator<Item = u64>) -> Vec<u64> {
        let mut recent = RecentBlocks::default();
        pages.filter_map(|page| recent.note(3, page * PAGE_BYTES)).collect()
    }

    #[test]
    fn a_scan_is_detected_once_per_block() {
        assert_eq!(scanned((64..256).rev()), [3, 2, 1]);
        let two_tables = (0..128).rev().flat_map(|page| [page, 6_400 + page]);
        assert_eq!(scanned(two_tables), [1, 101, 0, 100]);
    }

    #[test]
    fn scattered_and_repeated_reads_are_no_scan() {
        assert!(scanned((0..100_000).step_by(10)).is_empty());
        assert!(scanned((0..7).cycle().take(100)).is_empty());
    }

    #[test]
    fn the_bundled_sqlite_reads_through_this_module() {
        let temporary = directory();
        let backend = open(&temporary);
        backend.enqueue(batch(1, (1..=500).map(|main| row(main, 1_000)).collect()));
        flush(&backend);
        backend.close();
        let backend = open(&temporary);
        RECENT.take();
        assert_eq!(scan(&backend, 1, i64::MAX).len(), 500);
        assert!(RECENT.take().blocks.iter().any(|it| it.pages_read.count_ones() >= SCAN_PAGES));
    }
}
