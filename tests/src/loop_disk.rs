//! File systems that can hang, for tests of stalled disks.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Sparse, so the size costs nothing.
const IMAGE_BYTES: u64 = 512 << 20;

/// An ext4 file system on a loop device, unmounted when dropped.
#[derive(Debug)]
pub struct LoopDisk(PathBuf);

/// Every write to the disk blocks until this is dropped. Declare it after the members: a process that is blocked in a
/// write cannot be killed.
#[derive(Debug)]
pub struct Hang(PathBuf);

impl LoopDisk {
    /// Mounts an empty file system at `at`.
    ///
    /// # Errors
    /// The error output of the step that failed.
    pub fn mount(at: &Path) -> Result<Self, String> {
        fs::create_dir_all(at).map_err(|error| error.to_string())?;
        let image = tempfile::NamedTempFile::new().map_err(|error| error.to_string())?;
        image.as_file().set_len(IMAGE_BYTES).map_err(|error| error.to_string())?;
        run(Command::new("mkfs.ext4").arg("-q").arg(image.path()))?;
        run(Command::new("mount").args(["-o", "loop"]).arg(image.path()).arg(at))?;
        let disk = Self(at.to_owned());
        fs::remove_dir(at.join("lost+found")).map_err(|error| error.to_string())?;
        Ok(disk)
    }

    /// Freezes the file system.
    pub fn hang(&self) -> Hang {
        run(Command::new("fsfreeze").arg("--freeze").arg(&self.0)).expect("a frozen file system");
        Hang(self.0.clone())
    }
}

impl Drop for LoopDisk {
    fn drop(&mut self) {
        // A failure only leaves a mount in the test's own directory.
        let _ = run(Command::new("umount").arg("--lazy").arg(&self.0));
    }
}

impl Drop for Hang {
    fn drop(&mut self) {
        if let Err(error) = run(Command::new("fsfreeze").arg("--unfreeze").arg(&self.0)) {
            eprintln!("{} is still frozen: {error}", self.0.display());
        }
    }
}

fn run(command: &mut Command) -> Result<(), String> {
    let output = command.output().map_err(|error| format!("{command:?}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Why a disk cannot be made to hang here, if it cannot.
pub fn cannot_hang() -> Option<String> {
    if !rustix::process::geteuid().is_root() {
        return Some("not root".to_owned());
    }
    if !Path::new("/dev/loop-control").exists() {
        return Some("no loop devices".to_owned());
    }
    let missing = ["mkfs.ext4", "fsfreeze"]
        .into_iter()
        .find(|tool| run(Command::new(tool).arg("-V")).is_err());
    missing.map(|tool| format!("no {tool}"))
}
