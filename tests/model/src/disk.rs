//! Simulated disks and mounts.
//!
//! Tests lack the privileges to mount, so a mount swaps two directories: the disk's contents move to the mount point,
//! and the mount point's previous contents are hidden until the unmount. As with a real mount, files that a process
//! already has open stay open.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde::{Deserialize, Serialize};

use crate::error::{ErrorContext, Result};

/// The file below a machine's root that lists its disks.
const TABLE: &str = "disks.json";

/// One disk of a machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Disk {
    /// The storage ID, such as `data/0`.
    pub id: String,
    /// The mount point.
    pub location: PathBuf,
    /// The directory that holds the disk's contents while it is not mounted.
    pub away: PathBuf,
    /// The inode of the directory with the disk's contents, whether mounted or not.
    inode: u64,
    /// Whether the disk is in fstab, so that its mount unit exists before it is mounted. Juju's bind mounts have no
    /// mount unit.
    pub has_mount_unit: bool,
    /// Whether the device is present. A disk that is absent at boot may appear later.
    pub is_there: bool,
}

impl Disk {
    /// An empty disk whose contents are kept in `away`.
    pub(crate) fn new(
        id: &str,
        location: PathBuf,
        away: PathBuf,
        has_mount_unit: bool,
    ) -> Result<Self> {
        std::fs::create_dir_all(&away).at(away.display())?;
        let inode = inode(&away).at(away.display())?;
        Ok(Self { id: id.into(), location, away, inode, has_mount_unit, is_there: true })
    }

    pub(crate) fn is_mounted(&self) -> bool {
        inode(&self.location).is_ok_and(|inode| inode == self.inode)
    }

    /// Does nothing if the disk is already mounted.
    pub(crate) fn mount(&self) -> Result<()> {
        std::fs::create_dir_all(&self.location).at(self.location.display())?;
        if self.is_mounted() { Ok(()) } else { self.exchange() }
    }

    /// Does nothing if the disk is not mounted. The caller checks for open files with [`Disk::user`].
    pub(crate) fn unmount(&self) -> Result<()> {
        if self.is_mounted() { self.exchange() } else { Ok(()) }
    }

    /// A process with a file, or its working directory, on the mounted disk.
    pub(crate) fn user(&self) -> Option<u32> {
        if self.is_mounted() { user_of(&self.location) } else { None }
    }

    fn exchange(&self) -> Result<()> {
        renameat_with(CWD, &self.away, CWD, &self.location, RenameFlags::EXCHANGE)
            .at(self.location.display())
    }
}

fn inode(path: &Path) -> std::io::Result<u64> {
    Ok(std::fs::symlink_metadata(path)?.ino())
}

fn user_of(path: &Path) -> Option<u32> {
    let is_below = |link: &Path| std::fs::read_link(link).is_ok_and(|file| file.starts_with(path));
    let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let pid = |entry: std::fs::DirEntry| entry.file_name().to_str()?.parse().ok();
    processes.filter_map(pid).find(|pid: &u32| {
        let process = Path::new("/proc").join(pid.to_string());
        // Skip processes that have exited or belong to another user.
        let files = std::fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
        is_below(&process.join("cwd")) || files.into_iter().any(|file| is_below(&file.path()))
    })
}

/// Reads the machine's disk table.
pub(crate) fn read(root: &Path) -> Result<Vec<Disk>> {
    let path = root.join(TABLE);
    match std::fs::read_to_string(&path) {
        Ok(text) => serde_json::from_str(&text).at(path.display()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error).at(path.display()),
    }
}

pub(crate) fn write(root: &Path, disks: &[Disk]) -> Result<()> {
    let path = root.join(TABLE);
    let text = serde_json::to_string(disks).at(path.display())?;
    std::fs::write(&path, text).at(path.display())
}
