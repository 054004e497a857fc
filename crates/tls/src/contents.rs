//! Checksums files as they are read, so that a reload can tell whether their contents changed.

use std::path::Path;

use sha2::{Digest, Sha256};

use crate::Error;
use crate::file;

/// A running SHA-256 checksum of all files read so far.
#[derive(Default)]
pub(crate) struct Contents(Sha256);

/// The checksum of a set of files' contents.
pub(crate) type Checksum = [u8; 32];

impl Contents {
    pub(crate) fn read(&mut self, path: &Path, bytes_max: u64) -> Result<Vec<u8>, Error> {
        let bytes = file::read(path, bytes_max)?;
        self.add(&bytes);
        Ok(bytes)
    }

    pub(crate) fn add(&mut self, bytes: &[u8]) {
        // The length prefix keeps different splits of the same bytes from having the same checksum.
        self.0.update((bytes.len() as u64).to_be_bytes());
        self.0.update(bytes);
    }

    pub(crate) fn sum(self) -> Checksum {
        self.0.finalize().into()
    }
}
