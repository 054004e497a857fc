//! Sends a file in blocks followed by its SHA-256, as etcd does.

use std::io::{self, ErrorKind, Write};

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;

use super::error::SnapshotError;

/// Bytes of every block but the last one, as in etcd.
pub(super) const BLOCK_BYTES: usize = 32 << 10;

/// The content of one message of the snapshot stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Block {
    /// A piece of the file, and how much comes after it.
    Piece {
        /// Bytes of the file that follow.
        remaining_bytes: u64,
        /// The piece.
        bytes: Bytes,
    },
    /// SHA-256 of all pieces, 32 bytes.
    Digest(Bytes),
}

/// Cuts a file of a known size into blocks while it is written, and passes each to `take`. Writes fail with
/// `BrokenPipe` once `take` has returned false.
pub(super) struct BlockWriter<T> {
    take: T,
    digest: Context,
    /// The beginning of the next block.
    block: Vec<u8>,
    /// Bytes of the file that have not been written yet.
    remaining_bytes: u64,
    is_closed: bool,
}

impl<T: FnMut(Block) -> bool> BlockWriter<T> {
    /// For a file of `size_bytes`.
    pub fn new(size_bytes: u64, take: T) -> Self {
        let (digest, block) = (Context::new(&SHA256), Vec::with_capacity(BLOCK_BYTES));
        Self { take, digest, block, remaining_bytes: size_bytes, is_closed: false }
    }

    /// Sends the checksum, which tells the client that the file is complete.
    ///
    /// # Errors
    /// When the file is shorter than it should be, or the checksum is not taken.
    pub fn finish(mut self) -> Result<(), SnapshotError> {
        if self.remaining_bytes > 0 {
            return Err(io::Error::other("the snapshot file was truncated").into());
        }
        let digest = Bytes::copy_from_slice(self.digest.finish().as_ref());
        if (self.take)(Block::Digest(digest)) {
            Ok(())
        } else {
            Err(SnapshotError::ClientDisconnected)
        }
    }
}

impl<T: FnMut(Block) -> bool> Write for BlockWriter<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.len() as u64 > self.remaining_bytes {
            return Err(io::Error::other("the snapshot is longer than announced"));
        }
        let count = bytes.len().min(BLOCK_BYTES - self.block.len());
        self.block.extend_from_slice(&bytes[..count]);
        self.remaining_bytes -= count as u64;
        let is_complete = self.block.len() == BLOCK_BYTES || self.remaining_bytes == 0;
        // A buffered writer writes again when it is dropped, which must not wait for a stalled client a second time.
        if is_complete && !self.is_closed {
            let block = std::mem::replace(&mut self.block, Vec::with_capacity(BLOCK_BYTES));
            let (bytes, remaining_bytes) = (Bytes::from(block), self.remaining_bytes);
            self.digest.update(&bytes);
            self.is_closed = !(self.take)(Block::Piece { remaining_bytes, bytes });
        }
        if self.is_closed { Err(ErrorKind::BrokenPipe.into()) } else { Ok(count) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(bytes: usize) -> Vec<u8> {
        (0..bytes).map(|at| (at / 7) as u8).collect()
    }

    fn send(
        file: Vec<u8>,
        size_bytes: u64,
        take: impl FnMut(Block) -> bool,
    ) -> Result<(), SnapshotError> {
        let mut blocks = BlockWriter::new(size_bytes, take);
        blocks.write_all(&file)?;
        blocks.finish()
    }

    fn collect(bytes: usize) -> Vec<Block> {
        let mut blocks = Vec::new();
        let take = |block| {
            blocks.push(block);
            true
        };
        send(file(bytes), bytes as u64, take).expect("sent");
        blocks
    }

    #[test]
    fn blocks_are_32_kib_and_carry_the_remaining_size() {
        let blocks = collect(3 * BLOCK_BYTES + 4096);
        let remaining: Vec<u64> = blocks
            .iter()
            .filter_map(|block| match block {
                Block::Piece { remaining_bytes, .. } => Some(*remaining_bytes),
                Block::Digest(_) => None,
            })
            .collect();
        let block = BLOCK_BYTES as u64;
        assert_eq!(remaining, [2 * block + 4096, block + 4096, 4096, 0]);
        assert!(matches!(&blocks[2], Block::Piece { bytes, .. } if bytes.len() == BLOCK_BYTES));
        assert!(matches!(&blocks[3], Block::Piece { bytes, .. } if bytes.len() == 4096));
        assert_eq!(blocks.len(), 5);
    }

    #[test]
    fn digest_covers_all_blocks() {
        let mut blocks = collect(100_000);
        let Some(Block::Digest(digest)) = blocks.pop() else { panic!("the digest is the last") };
        let mut content = Vec::new();
        for block in blocks {
            let Block::Piece { bytes, .. } = block else { panic!("one digest") };
            content.extend_from_slice(&bytes);
        }
        assert_eq!(content.len(), 100_000);
        assert_eq!(digest, aws_lc_rs::digest::digest(&SHA256, &content).as_ref());
    }

    #[test]
    fn sending_stops_when_a_block_is_not_accepted() {
        let mut taken = 0;
        let take = |_| {
            taken += 1;
            taken < 2
        };
        let outcome = send(file(5 * BLOCK_BYTES), 5 * BLOCK_BYTES as u64, take);
        assert!(matches!(outcome, Err(SnapshotError::ClientDisconnected)));
        assert_eq!(taken, 2);
    }

    #[test]
    fn a_file_that_is_too_short_is_an_error() {
        let outcome = send(file(4096), 4097, |_| true);
        assert!(matches!(outcome, Err(SnapshotError::Io(_))), "{outcome:?}");
    }
}
