//! Saves a snapshot file: writes it under a temporary name, verifies its checksum, then renames it.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use linux::files::WriteBack;
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, spawn_blocking};

use crate::model::failure::without_errno;

/// A snapshot ends with the SHA-256 of all preceding bytes.
const CHECKSUM_BYTES: usize = 32;

/// The data before the checksum is a multiple of this size.
const BLOCK_BYTES: u64 = 512;

/// The maximum number of received chunks that wait to be written.
const WAITING_MAX: usize = 64;

/// Why a [`PartialFile`] cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum CreateError {
    #[error(
        "could not open {} (open {}: {})",
        .path.display(),
        .path.display(),
        without_errno(&cause.to_string()).to_lowercase()
    )]
    Open { path: PathBuf, cause: io::Error },
}

/// Why a downloaded snapshot fails verification.
#[derive(Debug, thiserror::Error)]
pub enum ChecksumError {
    #[error("sha256 checksum not found [bytes: {bytes}]")]
    Missing { bytes: u64 },
    #[error("sha256 checksum mismatch: the snapshot is damaged")]
    Mismatch,
}

/// An incomplete snapshot file, `<name>.part`. It is removed on drop.
pub struct PartialFile {
    file: File,
    path: PathBuf,
    whole: PathBuf,
}

impl PartialFile {
    /// Creates `<whole>.part`.
    ///
    /// # Errors
    /// When the file cannot be created; the message is etcdctl's.
    pub fn create(whole: &Path) -> Result<Self, CreateError> {
        let mut path = whole.as_os_str().to_owned();
        path.push(".part");
        let path = PathBuf::from(path);
        let mut options = OpenOptions::new();
        options.write(true).create_new(true).mode(0o600);
        let create = || {
            // Replace a leftover instead of opening it: it may be a symlink.
            let _ = fs::remove_file(&path);
            options.open(&path)
        };
        let file = backup::Owner::of(linux::files::directory_of(&path))
            .and_then(|owner| owner.run(create));
        let file = file.map_err(|cause| CreateError::Open { path: path.clone(), cause })?;
        Ok(Self { file, path, whole: whole.to_owned() })
    }

    /// Starts a thread that writes and checksums chunks while the download continues.
    pub fn writer(self) -> Writer {
        let (pieces, receiver) = mpsc::channel(WAITING_MAX);
        Writer { pieces, thread: spawn_blocking(move || self.write(receiver)) }
    }

    /// Writes all chunks, verifies the checksum and renames the file. The inner error reports a missing or wrong
    /// checksum.
    fn write(mut self, mut pieces: mpsc::Receiver<Bytes>) -> io::Result<Result<(), ChecksumError>> {
        let (mut sum, mut bytes, mut write_back) =
            (TrailingChecksum::default(), 0, WriteBack::default());
        while let Some(piece) = pieces.blocking_recv() {
            self.file.write_all(&piece)?;
            sum.add(&piece);
            bytes += piece.len() as u64;
            write_back.advance(&self.file, bytes);
        }
        if bytes % BLOCK_BYTES != CHECKSUM_BYTES as u64 {
            return Ok(Err(ChecksumError::Missing { bytes }));
        }
        if !sum.matches() {
            return Ok(Err(ChecksumError::Mismatch));
        }
        self.file.sync_all()?;
        linux::files::rename(&self.path, &self.whole)?;
        Ok(Ok(()))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        // Fails harmlessly if the file was completed and renamed.
        let _ = fs::remove_file(&self.path);
    }
}

/// The handle for sending chunks to the writing thread.
pub struct Writer {
    pieces: mpsc::Sender<Bytes>,
    thread: JoinHandle<io::Result<Result<(), ChecksumError>>>,
}

impl Writer {
    /// Queues a chunk. Returns false if writing has failed; [`finish`](Self::finish) then returns the error.
    pub async fn write(&mut self, piece: Bytes) -> bool {
        self.pieces.send(piece).await.is_ok()
    }

    /// Waits until the file is verified, synced and renamed.
    ///
    /// # Errors
    /// When the file cannot be written. The inner error reports a missing or wrong checksum.
    pub async fn finish(self) -> io::Result<Result<(), ChecksumError>> {
        drop(self.pieces);
        self.thread.await.map_err(io::Error::other)?
    }
}

/// A running SHA-256 of all but the last 32 bytes, which are the expected checksum.
#[derive(Default)]
struct TrailingChecksum {
    digest: Sha256,
    end: Vec<u8>,
}

impl TrailingChecksum {
    fn add(&mut self, piece: &[u8]) {
        self.end.extend_from_slice(piece);
        let summed = self.end.len().saturating_sub(CHECKSUM_BYTES);
        self.digest.update(&self.end[..summed]);
        self.end.drain(..summed);
    }

    fn matches(self) -> bool {
        self.digest.finalize()[..] == self.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_checksum_is_verified_for_any_chunk_size() {
        let mut whole = vec![7; 1000];
        whole.extend_from_slice(&Sha256::digest(&whole));
        for cut in [1, 31, 32, 33, 500, 1032] {
            let mut sum = TrailingChecksum::default();
            whole.chunks(cut).for_each(|piece| sum.add(piece));
            assert!(sum.matches(), "pieces of {cut} bytes");
        }
        let mut sum = TrailingChecksum::default();
        sum.add(&whole[1..]);
        assert!(!sum.matches());
    }
}
