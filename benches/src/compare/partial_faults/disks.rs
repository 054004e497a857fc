//! Disks that hang, are slow or are full.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::process::Pid;

use super::host::{self, Guard, Process};
use super::lab::MemberHost;
use super::row::Disk;

/// The size of a mounted disk. etcd preallocates two log segments of 64 MB.
const DISK_BYTES: u64 = 512 << 20;

/// Mounts a new ext4 on a loop device, which [`hang`] can freeze.
///
/// # Errors
/// When there is no loop device or no `mkfs.ext4`.
pub fn mount_ext4(member: &MemberHost, disk: Disk) -> Result<()> {
    let mount_point = member.disk(disk);
    let image = mount_point.with_extension("image");
    File::create(&image)?.set_len(DISK_BYTES)?;
    host::run(member.host.command("mkfs.ext4").args(["-qE", "lazy_journal_init"]).arg(&image))?;
    let mut mount = member.host.command("mount");
    host::run(mount.args(["-o", "loop,noinit_itable"]).arg(&image).arg(&mount_point))
}

/// Mounts a new tmpfs, which [`fill`] can shrink.
///
/// # Errors
/// When `mount` fails.
pub fn mount_tmpfs(member: &MemberHost, disk: Disk) -> Result<()> {
    let mut mount = member.host.command("mount");
    mount.args(["-t", "tmpfs", "-o", &format!("size={DISK_BYTES}"), "none"]);
    host::run(mount.arg(member.disk(disk)))
}

/// Blocks every write to the disk until the guard is dropped.
///
/// # Errors
/// When the disk is not a mount point: `fsfreeze` would freeze the file system around it.
pub fn hang(member: &MemberHost, disk: Disk) -> Result<Guard> {
    let freeze = "mountpoint --quiet . && fsfreeze --freeze .";
    member.host.guard(&member.disk(disk), freeze, "fsfreeze --unfreeze .")
}

/// Delays each fsync and fdatasync of the process `pid` on the files that the disk has now. They are listed in `log`.
///
/// # Errors
/// When the disk cannot be listed.
pub fn slow_down(
    member: &MemberHost,
    disk: Disk,
    pid: Pid,
    delay: Duration,
    log: File,
) -> Result<Process> {
    let mut strace = member.host.command("strace");
    strace.args([
        "-fqqy",
        "--signal=none",
        "--trace=fsync,fdatasync",
        &format!("--attach={}", pid.as_raw_nonzero()),
    ]);
    strace.arg(format!("--inject=fsync,fdatasync:delay_enter={}us", delay.as_micros()));
    for file in files(member, &member.disk(disk))? {
        strace.arg("-P").arg(file);
    }
    Ok(Process(strace.stderr(log).spawn()?))
}

/// Frees the zeros at the end of each file, as if on a copy-on-write file system, where preallocation reserves nothing.
/// Otherwise a server would not notice a full disk before it needs the next log segment. The member must be stopped.
///
/// # Errors
/// When a file cannot be read or changed.
pub fn release_preallocated_space(member: &MemberHost, disk: Disk) -> Result<()> {
    for file in files(member, &member.disk(disk))? {
        punch_trailing_zeros(&member.host.outside_path(&file))?;
    }
    Ok(())
}

/// Shrinks the tmpfs to the space that is in use.
///
/// # Errors
/// When the disk is not a tmpfs.
pub fn fill(member: &MemberHost, disk: Disk) -> Result<()> {
    /// The kernel refuses a size below the usage, which may have grown since it was read.
    const ATTEMPTS_MAX: usize = 10;
    let mount_point = member.disk(disk);
    let shrink = || {
        let space = statvfs(member.host.outside_path(&mount_point))?;
        let used_bytes = (space.f_blocks - space.f_bfree) * space.f_frsize;
        let mut mount = member.host.command("mount");
        host::run(mount.args(["-o", &format!("remount,size={used_bytes}")]).arg(&mount_point))
    };
    for _ in 1..ATTEMPTS_MAX {
        if shrink().is_ok() {
            return Ok(());
        }
    }
    shrink()
}

/// The regular files below `directory`, as the member names them.
fn files(member: &MemberHost, directory: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(member.host.outside_path(directory))? {
        let entry = entry?;
        let (path, file_type) = (directory.join(entry.file_name()), entry.file_type()?);
        if file_type.is_dir() {
            found.extend(files(member, &path)?);
        } else if file_type.is_file() {
            found.push(path);
        }
    }
    Ok(found)
}

fn punch_trailing_zeros(path: &Path) -> Result<()> {
    const PAGE_BYTES: usize = 4096;
    let content = fs::read(path)?;
    let has_data = |page: &[u8]| page != &[0; PAGE_BYTES][..page.len()];
    let pages_used = content.chunks(PAGE_BYTES).rposition(has_data).map_or(0, |last| last + 1);
    let file = File::options().write(true).open(path)?;
    let punch = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    Ok(fallocate(file, punch, (pages_used * PAGE_BYTES) as u64, DISK_BYTES)?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;

    #[test]
    fn punching_frees_the_trailing_zeros_and_keeps_the_content() {
        let mut content = vec![0; 1 << 20];
        content[5000] = 1;
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), &content).unwrap();
        punch_trailing_zeros(file.path()).unwrap();
        assert!(fs::read(file.path()).unwrap() == content);
        assert!(file.path().metadata().unwrap().blocks() * 512 < 1 << 19);
    }
}
