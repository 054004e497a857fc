//! The free space of a local disk, and the part of it that no backup file may take.
//!
//! Every disk counts as a member's: a process in a container cannot tell which volumes share a file system with one.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

pub use linux::disk::Disk;

use crate::stores::error::{Error, SpaceShortage};

/// The floor is a sixteenth of the disk, up to this size. A member refuses writes below at most 192 MiB.
const FLOOR_BYTES_MAX: u64 = 256 << 20;
const FLOOR_DIVISOR: u64 = 16;

/// How much disk space backups leave free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Headroom {
    /// As much as a member needs, by the sizes of the disk and of the database.
    Automatic,
    /// The value of `--min-free-bytes`.
    Bytes(u64),
}

impl Headroom {
    /// Backups may fill the disk, and none is deleted early.
    pub const NONE: Self = Self::Bytes(0);

    /// The free space that even a temporary file must leave.
    pub(crate) fn floor_bytes(self, disk: Disk) -> u64 {
        let automatic = FLOOR_BYTES_MAX.min(disk.total_bytes / FLOOR_DIVISOR);
        match self {
            Self::Automatic => automatic,
            Self::Bytes(bytes) => bytes.min(automatic),
        }
    }

    /// Fails unless `needed_bytes` fit into `directory` above the floor.
    pub(crate) fn check(self, directory: &Path, needed_bytes: u64) -> Result<(), Error> {
        let Some(disk) = Disk::of(directory) else { return Ok(()) };
        let shortage = SpaceShortage {
            directory: directory.to_owned(),
            needed_bytes,
            free_bytes: disk.free_bytes,
            reserved_bytes: self.floor_bytes(disk),
        };
        if shortage.missing_bytes() > 0 {
            return Err(Error::DiskSpace(shortage));
        }
        Ok(())
    }
}

/// Whether both paths are known to be on one file system.
pub fn is_same_disk(one: &Path, other: &Path) -> bool {
    let (Ok(one), Ok(other)) = (one.metadata(), other.metadata()) else { return false };
    one.dev() == other.dev()
}
