//! A fast non-cryptographic digest, to detect changed builds and texts.

use std::io::{self, Read};

/// Bytes read at a time; a multiple of the word size.
const CHUNK_BYTES: usize = 1 << 20;

/// A digest of files that the charm ships or wrote itself. It need not resist tampering, so it is word-wise FNV-1a
/// rather than a cryptographic hash.
///
/// # Errors
///
/// When reading fails.
pub fn of(mut reader: impl Read) -> io::Result<u64> {
    fold(&mut reader)
}

/// Not generic, so that it is compiled in this crate, which is optimised even in test builds.
fn fold(reader: &mut dyn Read) -> io::Result<u64> {
    const BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0000_0100_0000_01b3;
    let mut buffer = vec![0; CHUNK_BYTES];
    let mut digest = BASIS;
    loop {
        let mut length = 0;
        while length < buffer.len() {
            match reader.read(&mut buffer[length..])? {
                0 => break,
                read => length += read,
            }
        }
        for chunk in buffer[..length].chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            digest = (digest ^ u64::from_le_bytes(word)).wrapping_mul(PRIME);
            digest ^= digest >> 29;
        }
        if length < buffer.len() {
            return Ok(digest);
        }
    }
}
