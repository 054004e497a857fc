//! Sends a file in blocks followed by its SHA-256, as etcd does.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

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

/// Reads `file` from the start and passes each block to `take`, until `take` returns false. Blocks.
///
/// # Errors
/// When the file cannot be read or is shorter than it should be.
pub(super) fn send(
    mut file: File,
    size_bytes: u64,
    mut take: impl FnMut(Block) -> bool,
) -> Result<(), SnapshotError> {
    file.seek(SeekFrom::Start(0))?;
    let mut digest = Context::new(&SHA256);
    let mut remaining_bytes = size_bytes;
    while remaining_bytes > 0 {
        let bytes = read(&mut file, remaining_bytes.min(BLOCK_BYTES as u64))?;
        digest.update(&bytes);
        remaining_bytes -= bytes.len() as u64;
        if !take(Block::Piece { remaining_bytes, bytes }) {
            return Err(SnapshotError::ClientDisconnected);
        }
    }
    if take(Block::Digest(Bytes::copy_from_slice(digest.finish().as_ref()))) {
        Ok(())
    } else {
        Err(SnapshotError::ClientDisconnected)
    }
}

fn read(file: &mut File, length: u64) -> io::Result<Bytes> {
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    file.take(length).read_to_end(&mut block)?;
    if block.len() as u64 != length {
        return Err(io::Error::other("the snapshot file was truncated"));
    }
    Ok(block.into())
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn file(bytes: usize) -> File {
        let mut file = tempfile::tempfile().expect("a file");
        let content: Vec<u8> = (0..bytes).map(|at| (at / 7) as u8).collect();
        file.write_all(&content).expect("written");
        file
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
        assert!(matches!(outcome, Err(SnapshotError::Disk(_))), "{outcome:?}");
    }
}
