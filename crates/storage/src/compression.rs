//! Compresses long rows, blocks of the history and batches of log entries, each as one zstd frame.

use std::cell::RefCell;

use zstd::bulk::{Compressor, Decompressor};
use zstd::zstd_safe::get_frame_content_size;

/// The longest block that is compressed, and so the most that a damaged frame can make a reader allocate.
const PLAIN_BYTES_MAX: usize = 16 << 20;

/// The highest zstd level without Huffman coding, whose tables take longer to build than a block of a few KiB takes to compress.
const LEVEL: i32 = -1;

/// The first bytes of every frame.
const MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// Of this many random bytes, about 162 are distinct. Text and protobuf messages have fewer than 100.
const SAMPLE_BYTES: usize = 256;
const RANDOM_DISTINCT_MIN: usize = 145;

thread_local! {
    // Creating a context takes longer than compressing a row.
    static COMPRESSOR: RefCell<Compressor<'static>> = RefCell::default();
    static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
}

/// The bytes are not a complete frame, or it announces more than [`PLAIN_BYTES_MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DamagedFrame;

/// The frame for `plain`, if that saves an eighth.
pub(crate) fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    if plain.len() > PLAIN_BYTES_MAX {
        return None;
    }
    // zstd fails if the frame does not fit.
    let mut frame = Vec::with_capacity(plain.len() - plain.len().div_ceil(8));
    let outcome = COMPRESSOR.with_borrow_mut(|compressor| {
        compressor.set_compression_level(LEVEL)?;
        compressor.compress_to_buffer(plain, &mut frame)
    });
    outcome.ok().map(|_| frame)
}

pub(crate) fn decompress(frame: &[u8]) -> Result<Vec<u8>, DamagedFrame> {
    let plain_bytes = get_frame_content_size(frame).ok().flatten().ok_or(DamagedFrame)?;
    if plain_bytes > PLAIN_BYTES_MAX as u64 {
        return Err(DamagedFrame);
    }
    let mut plain = Vec::with_capacity(plain_bytes as usize);
    DECOMPRESSOR
        .with_borrow_mut(|decompressor| decompressor.decompress_to_buffer(frame, &mut plain))
        .map_err(|_| DamagedFrame)?;
    Ok(plain)
}

/// Whether the bytes begin like a frame.
pub(crate) fn is_frame(bytes: &[u8]) -> bool {
    bytes.starts_with(&MAGIC)
}

/// Whether a sample of the bytes looks encrypted or compressed. Much cheaper than an attempt to compress them.
pub(crate) fn looks_random(bytes: &[u8]) -> bool {
    let stride = bytes.len() / SAMPLE_BYTES;
    if stride < 2 {
        return false;
    }
    let mut is_seen = [false; 256];
    for byte in bytes.iter().step_by(stride).take(SAMPLE_BYTES) {
        is_seen[usize::from(*byte)] = true;
    }
    is_seen.into_iter().filter(|is_seen| *is_seen).count() >= RANDOM_DISTINCT_MIN
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Incompressible bytes that depend only on `seed`.
    pub(crate) fn noise(seed: u64, bytes: usize) -> Vec<u8> {
        let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
        let mut next = || {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            state.to_le_bytes()
        };
        let mut noise = Vec::with_capacity(bytes + 8);
        while noise.len() < bytes {
            noise.extend_from_slice(&next());
        }
        noise.truncate(bytes);
        noise
    }

    /// Bytes that shrink to about half.
    pub(crate) fn text(seed: u64, bytes: usize) -> Vec<u8> {
        let half: Vec<u8> =
            noise(seed, bytes.div_ceil(2)).iter().map(|it| b'0' + it % 64).collect();
        half.repeat(2)[..bytes].to_vec()
    }

    #[test]
    fn block_is_compressed_only_if_that_saves_an_eighth() {
        let padded = |zeros| [noise(1, 8_000 - zeros), vec![0; zeros]].concat();
        assert_eq!(compress(&padded(900)), None);
        let frame = compress(&padded(2_000)).unwrap();
        assert!(is_frame(&frame) && frame.len() <= 7_000, "{} bytes", frame.len());
        assert_eq!(decompress(&frame), Ok(padded(2_000)));
    }

    #[test]
    fn noise_looks_random_and_text_does_not() {
        assert!((1..20).all(|seed| looks_random(&noise(seed, 1_000 * seed as usize))));
        assert!(!looks_random(&text(1, 5_000)) && !looks_random(&[7; 5_000]) && !looks_random(&[]));
    }

    #[test]
    fn no_frame_yields_more_than_the_longest_block() {
        let longest = vec![7; PLAIN_BYTES_MAX];
        assert!(decompress(&compress(&longest).unwrap()) == Ok(longest));
        let longer = vec![7; PLAIN_BYTES_MAX + 1];
        assert_eq!(compress(&longer), None);
        let announced = zstd::bulk::compress(&longer, 1).unwrap();
        let unannounced = zstd::stream::encode_all(&longer[..], 1).unwrap();
        let appended = [compress(&[7; 100]).unwrap(), announced.clone()].concat();
        for frame in [announced, unannounced, appended] {
            assert_eq!(decompress(&frame).err(), Some(DamagedFrame));
        }
    }

    #[test]
    fn flipped_or_truncated_frame_is_decoded_within_the_bound_or_refused() {
        let frame = compress(&text(1, 1_000)).unwrap();
        for bit in 0..frame.len() * 8 {
            let mut damaged = frame.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let capacity = decompress(&damaged).map_or(0, |plain| plain.capacity());
            assert!(capacity <= PLAIN_BYTES_MAX, "bit {bit}");
            assert_eq!(decompress(&frame[..bit / 8]), Err(DamagedFrame), "{} bytes", bit / 8);
        }
        assert_eq!(decompress(&frame), Ok(text(1, 1_000)));
    }
}
