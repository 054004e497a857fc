//! The unit of checksums and compression. A file is a run of blocks: first those of its rows, then those of its footer.

use bytes::Bytes;

use crate::{checksum, compression};

pub(super) const HEADER_BYTES: usize = 9;
/// The checksum comes first. The length is that of the payload as it is stored.
const LENGTH_AT: usize = 4;
const ENCODING_AT: usize = 8;

const _: () = assert!(LENGTH_AT + 4 == ENCODING_AT && ENCODING_AT + 1 == HEADER_BYTES);

const PLAIN: u8 = 0;
const ZSTD: u8 = 1;

/// A shorter payload does not shrink enough to be worth an attempt.
const COMPRESSED_BYTES_MIN: usize = 512;

/// Whether a row of this length is a reason to compress its block. A read of one among many short rows would decompress them all.
pub(super) fn may_compress(row_bytes: usize) -> bool {
    row_bytes >= COMPRESSED_BYTES_MIN
}

/// Appends a block to `buffer`, with the payload that `write_payload` appends. It has no checksum until [`add_checksums`].
pub(super) fn encode(
    buffer: &mut Vec<u8>,
    may_compress: bool,
    write_payload: impl FnOnce(&mut Vec<u8>),
) {
    let (begin, payload_at) = (buffer.len(), buffer.len() + HEADER_BYTES);
    buffer.resize(payload_at, 0);
    write_payload(buffer);
    let mut encoding = PLAIN;
    if may_compress && let Some(frame) = compressed(&buffer[payload_at..]) {
        buffer.truncate(payload_at);
        buffer.extend_from_slice(&frame);
        encoding = ZSTD;
    }
    let length = u32::try_from(buffer.len() - payload_at).expect("records are bounded");
    buffer[begin + LENGTH_AT..begin + ENCODING_AT].copy_from_slice(&length.to_le_bytes());
    buffer[begin + ENCODING_AT] = encoding;
}

/// The length of this payload in a block of its own.
pub(crate) fn stored_payload_bytes(payload: &[u8]) -> usize {
    compressed(payload).map_or(payload.len(), |frame| frame.len())
}

fn compressed(payload: &[u8]) -> Option<Vec<u8>> {
    if payload.len() < COMPRESSED_BYTES_MIN || compression::looks_random(payload) {
        return None;
    }
    compression::compress(payload)
}

/// Completes encoded blocks that will be written at `offset` of the file `number`.
pub(super) fn add_checksums(mut blocks: &mut [u8], number: u64, mut offset: u64) {
    while let Some(header) = blocks.first_chunk() {
        let bytes = stored_bytes(header);
        let (block, rest) = std::mem::take(&mut blocks).split_at_mut(bytes as usize);
        let crc = checksum_at(block, number, offset);
        block[..LENGTH_AT].copy_from_slice(&crc.to_le_bytes());
        blocks = rest;
        offset += bytes;
    }
}

/// The length of the block that begins with this header, including the header.
pub(super) fn stored_bytes(header: &[u8; HEADER_BYTES]) -> u64 {
    let length = header[LENGTH_AT..ENCODING_AT].try_into().expect("four bytes");
    HEADER_BYTES as u64 + u64::from(u32::from_le_bytes(length))
}

/// The payload of a block that was read at `offset` of the file `number`, or the check that it has failed.
pub(super) fn decode(block: &Bytes, number: u64, offset: u64) -> Result<Bytes, &'static str> {
    if block.len() < HEADER_BYTES
        || block[..LENGTH_AT] != checksum_at(block, number, offset).to_le_bytes()
    {
        return Err("a block does not match its checksum");
    }
    let encoding = block[ENCODING_AT];
    let payload = block.slice(HEADER_BYTES..);
    match encoding {
        PLAIN => Ok(payload),
        ZSTD => match compression::decompress(&payload) {
            Ok(plain) => Ok(plain.into()),
            Err(_) => Err("a block cannot be decompressed"),
        },
        _ => Err("a block has an unknown encoding"),
    }
}

fn checksum_at(block: &[u8], number: u64, offset: u64) -> u32 {
    checksum::in_file(number, &[&offset.to_le_bytes(), &block[LENGTH_AT..]])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compression::tests::{noise, text};

    #[test]
    fn block_is_intact_only_at_its_own_offset_of_its_own_file() {
        for (payload, is_compressed) in [(noise(1, 2_000), false), (text(1, 2_000), true)] {
            let mut block = Vec::new();
            encode(&mut block, true, |buffer| buffer.extend_from_slice(&payload));
            add_checksums(&mut block, 7, 100);
            assert_eq!(block.len() < payload.len(), is_compressed);
            let block = Bytes::from(block);
            assert_eq!(decode(&block, 7, 100), Ok(Bytes::from(payload)));
            assert!(decode(&block, 8, 100).is_err() && decode(&block, 7, 101).is_err());
        }
    }
}
