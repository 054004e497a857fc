//! SHA-256 checksums as `sha256sum` prints them.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use sha2::{Digest, Sha256};

const BLOCK_BYTES: usize = 1 << 20;

/// The checksum of a text.
pub fn checksum(text: &str) -> String {
    hexadecimal(Sha256::new_with_prefix(text))
}

/// The checksum of a regular file.
pub fn file_checksum(path: &Path) -> io::Result<String> {
    bounded::check_regular_file(path, u64::MAX)?;
    let (mut file, mut block) = (File::open(path)?, vec![0; BLOCK_BYTES]);
    let mut digest = Sha256::new();
    loop {
        match file.read(&mut block)? {
            0 => return Ok(hexadecimal(digest)),
            count => digest.update(&block[..count]),
        }
    }
}

/// The checksum of what `digest` has read.
pub fn hexadecimal(digest: Sha256) -> String {
    base16ct::lower::encode_string(&digest.finalize())
}
