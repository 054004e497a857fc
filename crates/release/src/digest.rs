//! Telling builds and texts apart.

use std::io::{self, Read};

/// Bytes read at a time: a whole number of words.
const CHUNK_BYTES: usize = 1 << 20;

/// A digest of what we carry or wrote ourselves. It guards against nobody, so it is FNV-1a over words
/// instead of a cryptographic one.
///
/// # Errors
///
/// What `reader` answers.
pub fn of(mut reader: impl Read) -> io::Result<u64> {
    fold(&mut reader)
}

/// Not generic, so that it is compiled here: this crate is optimised for the tests too.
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
