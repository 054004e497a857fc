//! Disks that can be frozen, paused or filled.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::host::{self, Guard};
use super::lab::MemberHost;
use super::row::Disk;

/// The size of a mounted disk. etcd preallocates two log segments of 64 MB.
const DISK_BYTES: u64 = 512 << 20;

/// Mounts a new ext4 on a loop device, for [`freeze`].
///
/// # Errors
/// When there is no loop device or no `mkfs.ext4`.
pub fn mount_ext4(member: &MemberHost, disk: Disk) -> Result<()> {
    let mount_point = member.disk(disk);
    mount_image(member, &mount_point.with_extension("image"), DISK_BYTES, &mount_point)
}

/// Puts both disks on one ext4 whose blocks are a file in another ext4, for [`pause_volume`].
///
/// # Errors
/// As [`mount_ext4`].
pub fn mount_volume(member: &MemberHost) -> Result<()> {
    let backing = backing_directory(member);
    fs::create_dir(&backing)?;
    mount_image(member, &backing.with_extension("image"), 2 * DISK_BYTES, &backing)?;
    mount_image(member, &backing.join("volume"), DISK_BYTES, &member.directory)?;
    let disks = [Disk::Log, Disk::Database].map(|disk| member.disk(disk));
    host::run(member.host.command("mkdir").args(disks))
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
pub fn freeze(member: &MemberHost, disk: Disk) -> Result<Guard> {
    freeze_at(member, &member.disk(disk))
}

/// Holds the volume's block requests until the guard is dropped. Unlike [`freeze`], this lets a write reach the page
/// cache, and blocks its fsync.
///
/// # Errors
/// When [`mount_volume`] has not been called.
pub fn pause_volume(member: &MemberHost) -> Result<Guard> {
    freeze_at(member, &backing_directory(member))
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

/// Takes all free space of a tmpfs. Most of it goes by shrinking the disk, which is quicker than writing.
///
/// # Errors
/// When the disk is not a tmpfs.
pub fn fill(member: &MemberHost, disk: Disk) -> Result<()> {
    /// The kernel refuses a size below the usage, which may grow meanwhile.
    const SPARE_BYTES: u64 = 8 << 20;
    let mount_point = member.disk(disk);
    let outside = member.host.outside_path(&mount_point);
    let space = statvfs(&outside)?;
    let size_bytes = (space.f_blocks - space.f_bfree) * space.f_frsize + SPARE_BYTES;
    let mut mount = member.host.command("mount");
    host::run(mount.args(["-o", &format!("remount,size={size_bytes}")]).arg(&mount_point))?;
    let mut filler = File::create(outside.join("filler"))?;
    match io::copy(&mut io::repeat(1).take(size_bytes), &mut filler) {
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
        Err(error) => Err(error.into()),
        Ok(_) => bail!("{} did not fill up", mount_point.display()),
    }
}

fn mount_image(member: &MemberHost, image: &Path, bytes: u64, mount_point: &Path) -> Result<()> {
    File::create(member.host.outside_path(image))?.set_len(bytes)?;
    host::run(member.host.command("mkfs.ext4").args(["-qE", "lazy_journal_init"]).arg(image))?;
    let mut mount = member.host.command("mount");
    host::run(mount.args(["-o", "loop,noinit_itable"]).arg(image).arg(mount_point))
}

fn freeze_at(member: &MemberHost, mount_point: &Path) -> Result<Guard> {
    let freeze = "mountpoint --quiet . && fsfreeze --freeze .";
    member.host.guard(mount_point, freeze, "fsfreeze --unfreeze .")
}

fn backing_directory(member: &MemberHost) -> PathBuf {
    member.directory.with_extension("backing")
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
