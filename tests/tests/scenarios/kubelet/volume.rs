//! A disk: a file system of its own, which outlives the pods that mount it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustix::mount::{MountFlags, mount, mount_remount};

use super::sandbox::STATE;
use super::spec::USER;

const SIZE_BYTES: u64 = 4 << 30;

/// A handle; clones are the same disk.
#[derive(Clone)]
pub struct Volume(PathBuf);

impl Volume {
    /// A new disk that belongs to the user of the containers.
    pub fn empty() -> Self {
        static MADE: AtomicUsize = AtomicUsize::new(0);
        let path = format!("{STATE}/volumes/{}", MADE.fetch_add(1, Ordering::Relaxed));
        fs::create_dir_all(&path).unwrap();
        mount("none", &path, "tmpfs", MountFlags::empty(), c"mode=700").unwrap();
        std::os::unix::fs::chown(&path, Some(USER), Some(USER)).unwrap();
        let volume = Self(path.into());
        volume.resize(SIZE_BYTES);
        volume
    }

    /// Where the test sees its files.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Another disk with what this one holds now. Stop or pause its pod first.
    pub fn snapshot(&self) -> Self {
        let copy = Self::empty();
        assert!(Command::new("cp").arg("-aT").args([&self.0, &copy.0]).status().unwrap().success());
        copy
    }

    /// Takes effect in running pods too; no less than what is in use.
    pub fn resize(&self, bytes: u64) {
        mount_remount(&self.0, MountFlags::empty(), format!("size={bytes}")).unwrap();
    }

    /// Shrinks the disk to what is in use.
    pub fn fill(&self) {
        // Shrinking fails if a file has grown between measuring and remounting.
        const ATTEMPTS_MAX: usize = 100;
        let shrink = |_| {
            let disk = rustix::fs::statvfs(&self.0).unwrap();
            let used = (disk.f_blocks - disk.f_bfree).max(1) * disk.f_frsize;
            mount_remount(&self.0, MountFlags::empty(), format!("size={used}")).is_ok()
        };
        assert!((0..ATTEMPTS_MAX).any(shrink), "the disk does not shrink");
    }

    /// Undoes [`Volume::fill`].
    pub fn free(&self) {
        self.resize(SIZE_BYTES);
    }
}
