//! The state of storage `data` in Juju and on the machine.

use std::path::{Path, PathBuf};

use juju::{StorageId, Tools};

use crate::data_dir::DataDir;
use crate::error::Error;
use crate::files::{self, FileError};
use crate::paths::Paths;

/// Name of the storage in the metadata.
const NAME: &str = "data";

/// Mount points of this process (proc_pid_mountinfo(5)).
const MOUNTS: &str = "/proc/self/mountinfo";

/// The storage `data`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Storage {
    /// No storage is attached to this unit.
    None,
    /// Juju is about to attach this storage.
    Attaching(StorageId),
    /// Juju has attached this storage.
    Attached(Disk),
}

/// Attached storage. After a reboot, Juju reports it as attached before it is mounted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disk {
    /// The storage ID.
    pub id: StorageId,
    /// The mount point.
    pub location: PathBuf,
    /// True if something is mounted at `location`. Always false in a container that cannot mount, where Juju uses the
    /// directory itself.
    pub is_mounted: bool,
    /// The data directory on this storage.
    pub data: DataDir,
}

impl Storage {
    /// Reads the state of this unit's storage.
    ///
    /// # Errors
    ///
    /// When Juju cannot list the storage, or the machine's state cannot be read.
    pub fn read(tools: &Tools) -> Result<Self, Error> {
        let Some(id) = tools.storage_list(Some(NAME))?.into_iter().next() else {
            return Ok(Self::None);
        };
        let location = match tools.storage_get(&id) {
            Ok(storage) => storage.location,
            // Juju lists storage before it is available.
            Err(juju::Error::Failed { .. }) => return Ok(Self::Attaching(id)),
            Err(error) => return Err(error.into()),
        };
        Ok(Self::Attached(Disk::read(id, location)?))
    }
}

impl Disk {
    /// Inspects `location`.
    ///
    /// # Errors
    ///
    /// When the mount table or the data directory cannot be read.
    pub fn read(id: StorageId, location: PathBuf) -> Result<Self, FileError> {
        let mounts = files::read(Path::new(MOUNTS))?.unwrap_or_default();
        let is_mounted = is_mount_point(&location, &mounts);
        let data = DataDir::read(Paths::data_on(&location))?;
        Ok(Self { id, location, is_mounted, data })
    }
}

/// True when `mounts` has something mounted exactly at `location`.
fn is_mount_point(location: &Path, mounts: &str) -> bool {
    // The mount point is the fifth field, with spaces and backslashes escaped in octal.
    let location = location.display().to_string().replace('\\', "\\134").replace(' ', "\\040");
    mounts.lines().any(|line| line.split(' ').nth(4) == Some(location.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_point_is_known_by_its_own_path() {
        let mounts = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n\
                      90 22 8:1 /srv/x /var/lib/juju/storage/data/0 rw - ext4 /dev/sda1 rw\n\
                      91 22 8:1 /y /mnt/my\\040disk rw - ext4 /dev/sda1 rw\n";
        let is_one = |path: &str| is_mount_point(Path::new(path), mounts);
        assert!(is_one("/var/lib/juju/storage/data/0") && is_one("/mnt/my disk"));
        assert!(!is_one("/var/lib/juju/storage/data") && !is_one("/srv/x"));
        assert!(!is_mount_point(Path::new("/data"), ""));
    }
}
