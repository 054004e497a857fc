//! A machine's mounts. At boot, disks are mounted after the enabled services have started, like slow disks or disks
//! that Juju mounts.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::disk::{self, Disk};

/// Time between the start of the enabled services and the first mount.
const BOOT_DELAY: Duration = Duration::from_millis(300);
/// Time until a mount that has failed is tried again.
const RETRY: Duration = Duration::from_secs(1);

/// The machine's disks, mounted or not.
#[derive(Debug)]
pub(super) struct Mounts {
    root: PathBuf,
    disks: Vec<Disk>,
    next: Instant,
}

impl Mounts {
    /// Reads the disk table of a booting machine.
    pub(super) fn at_boot(root: PathBuf) -> Result<Self, String> {
        let disks = disk::read(&root).map_err(|error| error.to_string())?;
        Ok(Self { root, disks, next: Instant::now() + BOOT_DELAY })
    }

    /// Mounts the disks that have appeared.
    pub(super) fn tick(&mut self) {
        let now = Instant::now();
        if now < self.next {
            return;
        }
        if let Err(error) = self.mount() {
            eprintln!("{error}");
            self.next = now + RETRY;
        }
    }

    fn mount(&self) -> Result<(), String> {
        for disk in self.disks.iter().filter(|disk| disk.is_there && !disk.is_mounted()) {
            disk.mount().map_err(|error| format!("mount: {}: {error}", disk.id))?;
        }
        Ok(())
    }

    /// Rereads the disk table and mounts immediately.
    pub(super) fn update(&mut self) -> Result<(), String> {
        self.disks = disk::read(&self.root).map_err(|error| error.to_string())?;
        self.mount()
    }

    /// Unmounts a disk permanently. Fails while a process has a file open on it.
    pub(super) fn unmount(&mut self, id: &str) -> Result<(), String> {
        let Some(at) = self.disks.iter().position(|disk| disk.id == id) else { return Ok(()) };
        let disk = &self.disks[at];
        if let Some(pid) = disk.user() {
            let place = disk.location.display();
            return Err(format!("umount: {place}: target is busy (process {pid})"));
        }
        disk.unmount().map_err(|error| error.to_string())?;
        self.disks.remove(at);
        Ok(())
    }

    /// Whether `path` is at or below a mount unit that is not mounted yet.
    pub(super) fn is_awaited_for(&self, path: &Path) -> bool {
        let is_on_the_way = |disk: &&Disk| disk.has_mount_unit && path.starts_with(&disk.location);
        self.disks.iter().filter(is_on_the_way).any(|disk| !disk.is_mounted())
    }

    pub(super) fn is_mount_point(&self, path: &Path) -> bool {
        self.disks.iter().any(|disk| disk.location == path && disk.is_mounted())
    }
}
