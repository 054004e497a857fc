//! The directory of the history, and the sizes of its blocks and files.

use std::path::PathBuf;

/// A new file takes this fraction of all files' size, within the limits of [`HistoryOptions`].
const FILE_DIVISOR: u64 = 16;

/// Options for opening the history files. The sizes may differ from those with which the files were written.
#[derive(Clone, Debug)]
pub struct HistoryOptions {
    /// The directory of the files; created if missing.
    pub directory: PathBuf,
    /// The most bytes of records in a block of several rows; fewer if all are short. A read of one row checks and decompresses its whole block.
    pub block_bytes: usize,
    /// The size at which the files of a small store are sealed, bytes; above 0.
    pub file_bytes_min: u64,
    /// The size at which the files of a large store are sealed, bytes. One append is never split, so it can exceed this.
    pub file_bytes_max: u64,
    /// A file is synced whenever this many bytes were written to it, because raft log writes wait for each fsync; above 0.
    pub sync_bytes: usize,
}

impl HistoryOptions {
    /// Defaults for `directory`: blocks of 8 KiB, in files of 1 to 64 MiB that are synced after every MiB.
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Self {
            directory: directory.into(),
            block_bytes: host::limit("history block bytes", 8 << 10, 64..=1024),
            file_bytes_min: host::limit("history file bytes", 1 << 20, 2048..=65_536),
            file_bytes_max: 64 << 20,
            sync_bytes: 1 << 20,
        }
    }

    /// The size of a new file, when all files together have `total_bytes`.
    pub(super) fn file_bytes(&self, total_bytes: u64) -> u64 {
        (total_bytes / FILE_DIVISOR).clamp(self.file_bytes_min, self.file_bytes_max)
    }
}
