//! An unnamed temporary file, whose disk space is freed however the process exits.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::error::Error;
use super::manifest::hex;
use crate::size;

/// A temporary file that tracks the size and SHA-256 of the data written to it.
pub struct TempBackupFile {
    file: BufWriter<File>,
    sum: Sha256,
    /// The number of bytes written so far.
    pub bytes: u64,
}

impl TempBackupFile {
    /// Creates the file in `directory`, if that has `expected_bytes` of free space.
    pub fn new(directory: &Path, expected_bytes: u64) -> Result<Self, Error> {
        check_disk_space(directory, expected_bytes)?;
        let file = BufWriter::new(tempfile::tempfile_in(directory)?);
        Ok(Self { file, sum: Sha256::new(), bytes: 0 })
    }

    /// Flushes the file and returns a path at which this process can read it until it is dropped.
    pub fn path(&mut self) -> io::Result<PathBuf> {
        self.flush()?;
        Ok(format!("/proc/self/fd/{}", self.file.get_ref().as_raw_fd()).into())
    }

    /// The SHA-256 of the data written so far, in hexadecimal.
    pub fn sha256(&self) -> String {
        hex(self.sum.clone())
    }
}

impl Write for TempBackupFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.file.write(bytes)?;
        self.sum.update(&bytes[..count]);
        self.bytes += count as u64;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Fails if the file system of `directory` has less than `bytes` of free space.
pub fn check_disk_space(directory: &Path, bytes: u64) -> Result<(), Error> {
    let free = crate::bytes_free(directory)?;
    if free >= bytes {
        return Ok(());
    }
    let (needed, place, free) = (size(bytes), directory.display(), size(free));
    Err(Error::Other(format!(
        "not enough disk space: the backup needs {needed} in {place}, which has {free} free; free some space \
         or choose another disk"
    )))
}
