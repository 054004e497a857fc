//! An unnamed temporary file, whose disk space is freed however the process exits.

use std::fs::{File, Permissions};
use std::io::{self, BufWriter, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use bolt::Cipher;
use rustix::fs::{AtFlags, CWD, FallocateFlags, fallocate, linkat};

use super::directory::PRIVATE_MODE;
use super::disk::Headroom;
use crate::format::read::BackupFile;
use crate::stores::error::Error;
use linux::files::{WriteBack, sync_directory};

/// The unit of encryption: a database page.
const CIPHER_BLOCK_BYTES: usize = 4096;

/// Free space is checked whenever a file has grown by this much. A smaller file may go below the floor, so that
/// incremental backups still reach a bucket from a disk that is almost full.
const CHECK_EVERY_BYTES: u64 = 256 << 10;

/// A temporary file that is written once, from start to end.
pub struct TempBackupFile {
    file: BufWriter<File>,
    cipher: Option<Arc<ScratchCipher>>,
    pub(crate) directory: PathBuf,
    pub(crate) headroom: Headroom,
    /// The number of bytes written so far.
    pub bytes: u64,
}

/// ChaCha20 with a key that exists only in this process, so that the freed disk blocks reveal nothing.
#[derive(Debug)]
struct ScratchCipher(LessSafeKey);

impl TempBackupFile {
    /// Creates the file in `directory`, if that has `expected_bytes` of free space.
    pub fn new(directory: &Path, expected_bytes: u64) -> Result<Self, Error> {
        Self::leaving(Headroom::NONE, directory, expected_bytes)
    }

    /// As [`Self::new`], for a file whose writes fail once free space reaches the floor of `headroom`.
    pub(crate) fn leaving(
        headroom: Headroom,
        directory: &Path,
        expected_bytes: u64,
    ) -> Result<Self, Error> {
        let at_start = if expected_bytes < CHECK_EVERY_BYTES { Headroom::NONE } else { headroom };
        at_start.check(directory, expected_bytes)?;
        let file = BufWriter::new(unnamed_file(directory)?);
        Ok(Self { file, cipher: None, directory: directory.to_owned(), headroom, bytes: 0 })
    }

    /// Makes the empty file encrypt what is written to it. [`Self::path`] then leads to ciphertext.
    pub(crate) fn encrypted(self) -> io::Result<Self> {
        let key =
            UnboundKey::new(&CHACHA20_POLY1305, &random::<32>()?).expect("a key has 32 bytes");
        Ok(Self { cipher: Some(Arc::new(ScratchCipher(LessSafeKey::new(key)))), ..self })
    }

    /// Flushes the file and returns a path at which this process can read it until it is dropped.
    pub fn path(&mut self) -> io::Result<PathBuf> {
        self.flush()?;
        Ok(path_of(self.file.get_ref()))
    }

    /// Writes the file to its disk, and so learns of every failed write.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.flush()?;
        self.file.get_ref().sync_data()
    }

    /// For a file that will be synced: lets `write_back` act on what has been written so far.
    pub(crate) fn advance(&self, write_back: &mut WriteBack) {
        write_back.advance(self.file.get_ref(), self.bytes);
    }

    /// Reads the file as a snapshot.
    pub(crate) fn open_snapshot(&mut self) -> Result<BackupFile, Error> {
        let cipher = self.cipher.clone().map(|cipher| cipher as Arc<dyn Cipher>);
        Ok(BackupFile::open_with(&self.path()?, cipher)?)
    }

    /// A handle with which another thread appends to the file. The caller adds to [`Self::bytes`].
    pub(crate) fn appender(&mut self) -> io::Result<File> {
        assert!(self.cipher.is_none(), "an appender would bypass the cipher");
        self.flush()?;
        self.file.get_ref().try_clone()
    }

    /// Calls `take` with the offset and content of each block, in order.
    pub(crate) fn read_blocks(
        &mut self,
        block_bytes: usize,
        mut take: impl FnMut(u64, &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        self.flush()?;
        let mut buffer = vec![0; block_bytes];
        for at in (0..self.bytes).step_by(block_bytes) {
            let block = &mut buffer[..(self.bytes - at).min(block_bytes as u64) as usize];
            self.file.get_ref().read_exact_at(block, at)?;
            self.cipher.iter().for_each(|cipher| cipher.apply(at, block));
            take(at, block)?;
        }
        Ok(())
    }

    /// As [`Self::read_blocks`], but frees the disk space of each block before `take` gets it.
    pub(crate) fn consume(
        &mut self,
        block_bytes: usize,
        mut take: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let file = self.file.get_ref().try_clone()?;
        self.read_blocks(block_bytes, |at, block| {
            // A file system without holes frees the space when the file is closed.
            let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            let _ = fallocate(&file, hole, at, block.len() as u64);
            take(block)
        })
    }
}

impl Write for TempBackupFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let added_bytes = bytes.len() as u64;
        if self.bytes % CHECK_EVERY_BYTES + added_bytes >= CHECK_EVERY_BYTES {
            let checked = self.headroom.check(&self.directory, added_bytes);
            checked
                .map_err(|error| io::Error::new(io::ErrorKind::StorageFull, error.to_string()))?;
        }
        match &self.cipher {
            None => self.file.write_all(bytes)?,
            Some(cipher) => {
                let mut encrypted = bytes.to_vec();
                cipher.apply(self.bytes, &mut encrypted);
                self.file.write_all(&encrypted)?;
            }
        }
        self.bytes += added_bytes;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl ScratchCipher {
    /// aws-lc-rs has no bare ChaCha20. Sealing without the tag is one, and so is its own inverse.
    fn apply_to_block(&self, number: u64, block: &mut [u8]) {
        let mut nonce = [0; NONCE_LEN];
        nonce[..8].copy_from_slice(&number.to_le_bytes());
        let nonce = Nonce::assume_unique_for_key(nonce);
        let _tag = self
            .0
            .seal_in_place_separate_tag(nonce, Aad::empty(), block)
            .expect("a block is far below the cipher's limit");
    }
}

impl Cipher for ScratchCipher {
    fn apply(&self, mut at: u64, mut bytes: &mut [u8]) {
        while !bytes.is_empty() {
            let (number, skip) = (at / CIPHER_BLOCK_BYTES as u64, at as usize % CIPHER_BLOCK_BYTES);
            let (piece, rest) = bytes.split_at_mut(bytes.len().min(CIPHER_BLOCK_BYTES - skip));
            if skip == 0 {
                self.apply_to_block(number, piece);
            } else {
                let block = &mut [0; CIPHER_BLOCK_BYTES][..skip + piece.len()];
                block[skip..].copy_from_slice(piece);
                self.apply_to_block(number, block);
                piece.copy_from_slice(&block[skip..]);
            }
            (at, bytes) = (at + piece.len() as u64, rest);
        }
    }
}

/// Creates a file without a name. It keeps its mode if [`link`] gives it one.
pub(crate) fn unnamed_file(directory: &Path) -> io::Result<File> {
    let file = tempfile::tempfile_in(directory)?;
    // A file system without modes, such as CIFS or FAT, may refuse this.
    let _ = file.set_permissions(Permissions::from_mode(PRIVATE_MODE));
    Ok(file)
}

/// Gives the file `data`, which may be unnamed, the name `target`, durably and without copying it. Returns false if
/// that is impossible, as between two file systems or when `target` exists.
pub(crate) fn link(data: &Path, target: &Path) -> io::Result<bool> {
    let directory = target.parent().unwrap_or(target);
    let file = File::open(data)?;
    if file.metadata()?.dev() != directory.metadata()?.dev() {
        return Ok(false);
    }
    file.sync_all()?;
    if linkat(CWD, data, CWD, target, AtFlags::SYMLINK_FOLLOW).is_err() {
        return Ok(false);
    }
    // The second fsync records the link count.
    file.sync_all()?;
    sync_directory(directory).map(|()| true)
}

/// A path at which this process can open `file`, even if it has no name.
pub(crate) fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Random bytes for keys and nonces.
pub(crate) fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes)
        .map_err(|_| io::Error::other("the system has no random numbers"))?;
    Ok(bytes)
}
