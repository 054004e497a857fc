//! Data directories, their owners and the storage that holds them.
//!
//! Machines and disks outlive applications, and a later application may have the same name in the same model. So an owner
//! marker next to each data directory, on the same disk, identifies the application by its cluster token. The marker is
//! outside the directory because a member refuses to bootstrap in a directory with unknown files.

use std::path::{Path, PathBuf};

use juju::StorageId;
use serde::{Deserialize, Serialize};

/// Separates the original name from the timestamp in the name of an archived directory.
pub(crate) const ARCHIVE_INFIX: &str = ".old-";

/// Identifies one deployment of an application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// UUID of the application's model.
    pub model: String,
    /// Name of the model, for messages.
    pub model_name: String,
    /// Name of the application.
    pub application: String,
    /// The cluster token, which differs between two applications of the same name.
    pub token: String,
}

/// The observed state of a data directory, which may not exist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DataDir {
    /// Path of the directory.
    pub path: PathBuf,
    /// True if an owner marker exists, even an unreadable one.
    pub has_mark: bool,
    /// The owner according to the marker.
    pub owner: Option<Owner>,
    /// True if the directory is not empty.
    pub has_contents: bool,
    /// True if a member has been started in the directory.
    pub has_member: bool,
    /// The member's cluster ID, as 16 hex digits.
    pub cluster_id: Option<String>,
}

impl DataDir {
    /// Describes the owner for messages.
    pub fn owner_text(&self) -> String {
        match (&self.owner, &self.cluster_id) {
            (Some(owner), _) => {
                format!("application {} of model {}", owner.application, owner.model_name)
            }
            (None, Some(cluster)) => format!("an earlier application (cluster {cluster})"),
            (None, None) => "an earlier application".to_owned(),
        }
    }

    /// The path that the directory gets when archived at Unix time `now_s`.
    pub fn archive(&self, now_s: u64) -> PathBuf {
        beside(&self.path, &format!("{ARCHIVE_INFIX}{now_s}"))
    }
}

/// Path of a data directory's owner marker.
pub fn owner_marker(path: &Path) -> PathBuf {
    beside(path, ".owner")
}

/// The sibling path whose name has `ending` appended.
pub(crate) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    path.with_file_name(name)
}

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

/// The resources of a machine, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Total memory, or the container's limit if that is lower.
    pub memory_bytes: u64,
    /// Free space on the disk of the data directory.
    pub free_bytes: u64,
    /// Size of that disk.
    pub disk_bytes: u64,
}

/// Where the member's data goes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataLocation {
    /// In this directory.
    Ready(Box<DataDirClaim>),
    /// On storage that is not on the machine yet. The message names the storage.
    Waiting(String),
    /// On storage that is not attached. The message gives the remedy.
    Missing(String),
}

/// A data directory that this application is about to use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataDirClaim {
    /// The directory's observed state.
    pub data: DataDir,
    /// The directory's owner from now on.
    pub owner: Owner,
    /// True if another application left the contents, which must be archived first.
    pub is_foreign: bool,
}

impl DataLocation {
    /// True if the member's data is on storage that is not on the machine. The member must not be started then.
    pub fn is_missing(&self) -> bool {
        !matches!(self, Self::Ready(_))
    }
}
