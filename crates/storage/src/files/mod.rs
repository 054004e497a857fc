//! The few file operations the log needs, behind a trait so that tests can tear writes, fail syncs
//! and fill the disk.

mod disk;
#[cfg(test)]
pub(crate) mod faulty;

use std::io;
use std::path::Path;
use std::sync::Arc;

pub(crate) use disk::{Disk, free_bytes};

/// Alignment of memory, offset and length in [`File::write_durably`], bytes: no disk asks for more.
pub(crate) const BLOCK_BYTES: usize = 4096;

/// A directory tree. Names are durable only after [`Fs::sync_dir`].
pub(crate) trait Fs: Send + Sync {
    /// Makes the directory and its parents; fine when it exists.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Names of the files directly in the directory, in no order.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;
    /// Makes an empty file, or empties an existing one.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Renames a file, replacing any existing file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Makes creations, renames and removals in the directory durable.
    fn sync_dir(&self, directory: &Path) -> io::Result<()>;
    /// Bytes that files in the directory may grow by.
    fn free_bytes(&self, directory: &Path) -> u64;
}

/// Whether an operation failed because the disk is full or the user's disk quota is exceeded.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// An open file, read and written at explicit offsets.
pub(crate) trait File: Send + Sync {
    /// Reads up to `buffer.len()` bytes; fewer only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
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
    /// Length, bytes.
    fn len(&self) -> io::Result<u64>;
}
