//! The file operations on the write path, behind a trait so that tests and the simulator can tear writes, delay or
//! fail fsyncs and fill the disk.

mod disk;

use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::Arc;

pub use disk::Disk;

use crate::simulation;

/// Alignment of memory, offset and length in [`File::write_durably`], bytes: no disk asks for more.
pub const BLOCK_BYTES: usize = 4096;

/// The file system of this host.
pub fn current() -> Arc<dyn Fs> {
    simulation::current().map_or_else(|| Arc::new(Disk) as Arc<dyn Fs>, |host| host.files())
}

/// Free disk space for the directory, in bytes; `u64::MAX` if it is unknown.
pub fn free_bytes(directory: &Path) -> u64 {
    match simulation::current() {
        Some(host) => host.files().free_bytes(directory),
        None => Disk.free_bytes(directory),
    }
}

/// Lets a simulated disk reject the writes with which SQLite is about to extend `file` to `end` bytes. A real disk
/// fails the writes itself.
///
/// # Errors
/// `StorageFull`, only in the simulator.
pub fn check_fits(file: &Path, end: u64) -> io::Result<()> {
    simulation::current().map_or(Ok(()), |host| host.check_fits(file, end))
}

/// A directory tree. Names are durable only after [`Fs::sync_dir`].
pub trait Fs: Send + Sync {
    /// Makes the directory and its parents; fine when it exists.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Names of the files directly in the directory, in no order.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;
    /// Makes an empty file, or empties an existing one.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// As [`Self::create`], for a file that needs no [`File::write_durably`]. Takes one descriptor instead of two.
    fn create_buffered(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.create(path)
    }
    /// As [`Self::open`], for such a file.
    fn open_buffered(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.open(path)
    }
    /// Renames a file, replacing any existing file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Makes creations, renames and removals in the directory durable.
    fn sync_dir(&self, directory: &Path) -> io::Result<()>;
    /// Bytes that files in the directory may grow by, less a margin on a copy-on-write file system.
    fn free_bytes(&self, directory: &Path) -> u64;
}

/// Options to write a file that, if they create it, only its owner can read: data files hold every secret of the cluster.
pub fn private() -> std::fs::OpenOptions {
    let mut options = std::fs::OpenOptions::new();
    options.write(true).mode(0o600);
    options
}

/// Whether an operation failed because the disk is full or the user's disk quota is exceeded.
pub fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// An open file, read and written at explicit offsets.
#[allow(clippy::len_without_is_empty, reason = "no caller asks whether a file is empty")]
pub trait File: Send + Sync {
    /// Reads up to `buffer.len()` bytes; fewer only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    /// As [`Self::read_at`], but only from the page cache. Fails or reads fewer bytes instead of waiting for the disk.
    fn read_cached_at(&self, _buffer: &mut [u8], _offset: u64) -> io::Result<usize> {
        Err(io::ErrorKind::WouldBlock.into())
    }
    /// Writes all bytes.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Overwrites whole blocks and makes them durable in one step. Earlier unsynced writes are not covered. Returns
    /// `false` if the file does not support this; the blocks are then undefined and must be written and synced
    /// normally.
    fn write_durably(&self, blocks: &[u8], offset: u64) -> io::Result<bool>;
    /// Makes what was written durable, the length included.
    fn sync(&self) -> io::Result<()>;
    /// Evicts the file's synced pages from the page cache, which direct writes would otherwise do page by page.
    fn drop_cache(&self) {}
    /// Makes the file read as it would after a power failure. A killed process leaves unsynced writes in the page
    /// cache, and a failed fsync leaves pages there that the kernel never writes again.
    fn sync_and_drop_cache(&self) -> io::Result<()> {
        self.sync().map(|()| self.drop_cache())
    }
    /// Length, bytes.
    fn len(&self) -> io::Result<u64>;
}
