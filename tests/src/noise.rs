//! Values that take their full size on a member's disk.

use bytes::Bytes;

/// Random bytes, which compression does not shrink.
pub fn noise(bytes: usize) -> Bytes {
    let mut noise = vec![0_u8; bytes];
    rand::fill(&mut noise[..]);
    noise.into()
}
