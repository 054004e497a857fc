//! The size of a file system.

use std::path::Path;

/// The size and the free space of a file system.
#[derive(Clone, Copy, Debug)]
pub struct Disk {
    /// The size of the file system.
    pub total_bytes: u64,
    /// Without the blocks that only root may use.
    pub free_bytes: u64,
}

impl Disk {
    /// The disk of `directory`; `None` if the directory is missing, or its file system reports no size.
    pub fn of(directory: &Path) -> Option<Self> {
        let found = rustix::fs::statvfs(directory).ok()?;
        if found.f_blocks == 0 {
            return None;
        }
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        Some(Self { total_bytes: bytes(found.f_blocks), free_bytes: bytes(found.f_bavail) })
    }
}
