//! Chooses the image's BusyBox.
//!
//! The shell of the package `busybox-static` runs its own applets before it searches `PATH`, so scripts would bypass
//! the image's `wget` wrapper and crash on `-T`. That package conflicts with `busybox`, so on such a host `busybox` is
//! unpacked instead of installed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};

use crate::step::{must, on_path};

/// The executable to use instead of the host's, unpacked below `place`. `None` if the host's is suitable, or if no
/// other is available; `assemble.sh` then warns.
pub(super) fn replacement(place: &Path) -> Option<PathBuf> {
    on_path("busybox").filter(|program| prefers_applets(program))?;
    let with_new_index = |_| {
        crate::reference::update_index();
        unpack(place)
    };
    unpack(place).or_else(with_new_index).inspect_err(|error| eprintln!("warning: {error:#}")).ok()
}

fn prefers_applets(program: &Path) -> bool {
    let mut shell = Command::new(program);
    shell.args(["sh", "-c", "command -v wget"]).env("PATH", "/nonexistent");
    shell.output().is_ok_and(|output| output.status.success())
}

fn unpack(place: &Path) -> Result<PathBuf> {
    let root = place.join("busybox");
    let find = || {
        ["bin", "usr/bin"]
            .map(|it| root.join(it).join("busybox"))
            .into_iter()
            .find(|it| it.is_file())
    };
    if let Some(program) = find() {
        return Ok(program);
    }
    let scratch = tempfile::tempdir_in(place)?;
    // Standard output is reserved for the archive's path.
    let mut download = Command::new("apt-get");
    must(download.args(["download", "busybox"]).current_dir(&scratch).stdout(Stdio::null()))?;
    let package = fs::read_dir(&scratch)?.next().context("apt-get downloaded no busybox")??.path();
    let unpacked = scratch.path().join("root");
    must(Command::new("dpkg-deb").arg("--extract").args([&package, &unpacked]))?;
    fs::rename(&unpacked, &root).with_context(|| format!("cannot create {}", root.display()))?;
    find().context("the package busybox has no bin/busybox")
}
