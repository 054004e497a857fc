//! Small file systems for disk-full tests.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A tmpfs mount, unmounted when dropped.
#[derive(Debug)]
pub struct Tmpfs(PathBuf);

impl Tmpfs {
    /// Mounts a tmpfs with these options, such as `size=45m`.
    ///
    /// # Errors
    /// The error output of `mount`.
    pub fn mount(at: &Path, options: &str) -> Result<Self, String> {
        fs::create_dir_all(at).map_err(|error| error.to_string())?;
        let output = Command::new("mount")
            .args(["-t", "tmpfs", "-o", options, "none"])
            .arg(at)
            .output()
            .map_err(|error| error.to_string())?;
        if output.status.success() {
            return Ok(Self(at.to_owned()));
        }
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Fills all free space with one file and returns its path. Remove the file to free the space.
    pub fn fill(&self) -> PathBuf {
        let path = self.0.join("ballast");
        let mut file =
            File::options().create(true).append(true).open(&path).expect("a file can be made");
        for step in [1 << 20, 1 << 12] {
            while file.write_all(&vec![1; step]).is_ok() {}
        }
        path
    }
}

impl Drop for Tmpfs {
    fn drop(&mut self) {
        // A failure only leaves a mount in the test's own directory.
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}

/// Why file systems cannot be mounted here, if they cannot.
pub fn cannot_mount() -> Option<String> {
    if !rustix::process::geteuid().is_root() {
        return Some("not root".to_owned());
    }
    let directory = tempfile::tempdir().ok()?;
    Tmpfs::mount(&directory.path().join("probe"), "size=1m")
        .err()
        .map(|reason| format!("no tmpfs: {reason}"))
}
