//! Inspects, marks and archives data directories, and inspects their disks.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use juju::StorageId;
use linux::memory::{self, ReadFile};

use super::files::{self, PRIVATE_MODE};
use crate::model::data::{ARCHIVE_INFIX, Capacity, DataDir, Disk, Owner, Storage, owner_marker};
use crate::model::error::FileError;
use crate::model::paths::Paths;

/// The member's subdirectory of the data directory (docs/design/formats/identity.md).
const MEMBER: &str = "member";

/// Like [`ARCHIVE_INFIX`], for the data of the member that has restored or recovered.
const REPLACED_INFIX: &str = ".before-recovery-";

/// Name of the owner marker inside an archived directory.
const ARCHIVED_MARKER: &str = "owner";

/// Maximum number of files counted for disk usage. Beyond it the result reads "more than".
const COUNTED_MAX: usize = 10_000;

impl DataDir {
    /// Inspects a directory, which need not exist.
    ///
    /// # Errors
    ///
    /// When the directory or its marker exists and cannot be read.
    pub fn read(path: PathBuf) -> Result<Self, FileError> {
        let mark = match files::read(&owner_marker(&path))? {
            None => files::read(&path.join(ARCHIVED_MARKER))?,
            mark => mark,
        };
        let member = path.join(MEMBER);
        Ok(Self {
            has_mark: mark.is_some(),
            owner: mark.and_then(|text| serde_json::from_str(&text).ok()),
            has_contents: has_contents(&path).map_err(FileError::of("read", &path))?,
            has_member: member.is_dir(),
            cluster_id: cluster_of(&member)?,
            path,
        })
    }

    /// Archives the directory with its marker by renaming. Nothing is copied or deleted.
    ///
    /// # Errors
    ///
    /// When the rename fails, for example on a mount point.
    pub fn move_to_archive(&self, archive: &Path) -> Result<(), FileError> {
        let mark = owner_marker(&self.path);
        // Move the marker into the directory first, so that a crash at any point leaves them together.
        match fs::rename(&mark, self.path.join(ARCHIVED_MARKER)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(FileError::of("archive", &mark)(error))
            }
            _ => files::rename(&self.path, archive),
        }
    }

    /// Writes the owner marker durably.
    ///
    /// # Errors
    ///
    /// When the marker cannot be written.
    pub fn mark(&self, owner: &Owner) -> Result<(), FileError> {
        let text = serde_json::to_string_pretty(owner).expect("an owner always serializes to JSON");
        files::write(&owner_marker(&self.path), &text, PRIVATE_MODE).map(drop)
    }
}

/// The newest archived directory, either next to the data directory or next to the member directory inside it. An archive of
/// cluster `cluster_id` does not count: that cluster has all of its writes.
pub fn newest_archive(data_dir: &Path, cluster_id: Option<&str>) -> Option<PathBuf> {
    let is_redundant = |archive: &Path| {
        let is_of_cluster = |member: PathBuf| {
            cluster_of(&member).is_ok_and(|found| found.is_some() && found.as_deref() == cluster_id)
        };
        is_of_cluster(archive.to_owned()) || is_of_cluster(archive.join(MEMBER))
    };
    let archives =
        [archives_of(data_dir), archives_of(&data_dir.join(MEMBER))].into_iter().flatten();
    let newest = archives.filter(|(_, archive)| !is_redundant(archive)).max();
    newest.map(|(_, archive)| archive)
}

/// The archives of `path`, with their Unix timestamps.
fn archives_of(path: &Path) -> Vec<(u64, PathBuf)> {
    let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { return Vec::new() };
    let prefixes =
        [ARCHIVE_INFIX, REPLACED_INFIX].map(|infix| format!("{}{infix}", name.display()));
    let archive = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let rest = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix))?;
        let time_s = rest.split('-').next()?.parse().ok()?;
        Some((time_s, entry.path()))
    };
    fs::read_dir(parent).into_iter().flatten().flatten().filter_map(archive).collect()
}

/// The cluster ID in the identity file of a member directory.
fn cluster_of(member: &Path) -> Result<Option<String>, FileError> {
    let identity = files::read(&member.join("identity"))?.unwrap_or_default();
    Ok(identity.lines().find_map(|line| line.strip_prefix("cluster ")).map(str::to_owned))
}

fn has_contents(path: &Path) -> io::Result<bool> {
    match fs::read_dir(path) {
        Ok(mut entries) => {
            let is_data = |it: fs::DirEntry| {
                !linux::files::is_system_entry(&it.file_name().to_string_lossy())
            };
            Ok(entries.any(|entry| entry.is_ok_and(is_data)))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Formats a directory's disk usage for messages. Unreadable entries are not counted.
pub fn disk_usage(folder: &Path) -> String {
    let mut folders = vec![folder.to_owned()];
    let (mut counted, mut blocks) = (0, 0);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten() {
            if counted == COUNTED_MAX {
                return format!("more than {}", mebibytes(blocks));
            }
            counted += 1;
            let Ok(found) = entry.metadata() else { continue };
            blocks += found.blocks();
            if found.is_dir() {
                folders.push(entry.path());
            }
        }
    }
    mebibytes(blocks)
}

/// Formats a number of 512-byte blocks.
fn mebibytes(blocks: u64) -> String {
    format!("{} MiB", blocks.div_ceil(2048))
}

/// Mount points of this process (proc_pid_mountinfo(5)).
const MOUNTS: &str = "/proc/self/mountinfo";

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

impl Capacity {
    /// Measures this machine; `None` if that fails. `local` is the data directory of a unit without storage.
    pub fn read(storage: &Storage, local: &Path) -> Option<Self> {
        Self::read_with(storage, local, &|path| fs::read_to_string(path))
    }

    fn read_with(storage: &Storage, local: &Path, read_file: ReadFile<'_>) -> Option<Self> {
        let memory_bytes = memory::available_bytes(read_file)?;
        let path = match storage {
            Storage::Attached(disk) => &disk.location,
            Storage::None | Storage::Attaching(_) => local,
        };
        let disk = path
            .ancestors()
            .find_map(|path| rustix::fs::statvfs(path).ok())
            .filter(|disk| disk.f_blocks > 0)?;
        Some(Self {
            memory_bytes,
            free_bytes: disk.f_bavail.saturating_mul(disk.f_frsize),
            disk_bytes: disk.f_blocks.saturating_mul(disk.f_frsize),
        })
    }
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

    #[test]
    fn disk_of_a_directory_that_does_not_exist_yet_is_measured() {
        let dir = tempfile::tempdir().unwrap();
        let capacity = Capacity::read(&Storage::None, &dir.path().join("a/b")).unwrap();
        assert!(capacity.memory_bytes > 0 && capacity.disk_bytes >= capacity.free_bytes.max(1));
    }

    fn owner() -> Owner {
        Owner {
            model: "u-u".to_owned(),
            model_name: "prod".to_owned(),
            application: "etcd".to_owned(),
            token: "T".to_owned(),
        }
    }

    #[test]
    fn owner_marker_is_archived_with_its_directory() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd-0");
        let empty = DataDir::read(path.clone()).unwrap();
        assert_eq!(empty, DataDir { path: path.clone(), ..DataDir::default() });
        fs::create_dir_all(path.join("member")).unwrap();
        let identity = "quorate identity 1\ncluster 00000000000000aa\nmember 00000000000000bb\n";
        fs::write(path.join("member/identity"), identity).unwrap();
        let unmarked = DataDir::read(path.clone()).unwrap();
        assert_eq!(unmarked.owner_text(), "an earlier application (cluster 00000000000000aa)");
        unmarked.mark(&owner()).unwrap();
        let found = DataDir::read(path.clone()).unwrap();
        assert_eq!((found.owner.as_ref(), found.has_member), (Some(&owner()), true));
        assert_eq!(found.owner_text(), "application etcd of model prod");

        let archive = found.archive(7);
        assert_eq!(archive, dir.path().join("etcd-0.old-7"));
        found.move_to_archive(&archive).unwrap();
        assert_eq!(DataDir::read(path.clone()).unwrap(), empty);
        assert_eq!(newest_archive(&path, None).as_ref(), Some(&archive));
        fs::create_dir_all(path.join("member.old-10-00bb")).unwrap();
        assert_eq!(newest_archive(&path, None), Some(path.join("member.old-10-00bb")));
        assert_eq!(DataDir::read(archive.clone()).unwrap(), DataDir { path: archive, ..found });
    }

    #[test]
    fn hook_killed_between_marker_and_directory_rename_loses_neither() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd-0");
        fs::create_dir_all(path.join("member")).unwrap();
        DataDir::read(path.clone()).unwrap().mark(&owner()).unwrap();
        fs::rename(owner_marker(&path), path.join(ARCHIVED_MARKER)).unwrap();
        let found = DataDir::read(path).unwrap();
        assert_eq!(found.owner.as_ref(), Some(&owner()));
        let archive = found.archive(7);
        found.move_to_archive(&archive).unwrap();
        assert_eq!(DataDir::read(archive).unwrap().owner, Some(owner()));
    }

    #[test]
    fn fresh_file_system_is_empty_and_unreadable_marker_still_counts() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("quorate");
        fs::create_dir_all(path.join("lost+found")).unwrap();
        fs::write(owner_marker(&path), "format 9").unwrap();
        let found = DataDir::read(path).unwrap();
        assert!(!found.has_contents && found.has_mark && found.owner.is_none());
    }

    #[test]
    fn disk_usage_includes_subdirectories() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(disk_usage(dir.path()), "0 MiB");
        fs::create_dir_all(dir.path().join("a/b")).unwrap();
        fs::write(dir.path().join("a/b/c"), vec![7; 3 << 20]).unwrap();
        let disk_usage = disk_usage(dir.path());
        assert!(disk_usage == "3 MiB" || disk_usage == "4 MiB", "{disk_usage}");
    }

    #[test]
    fn capacity_has_the_memory_limit_of_a_container() {
        for (cgroups, limit_file) in [
            ("0::/system.slice/jujud.service", "memory.max"),
            ("4:memory:/", "memory/memory.limit_in_bytes"),
            ("5:cpu:/\n4:memory:/lxc/one/system.slice", "memory/lxc/one/memory.limit_in_bytes"),
        ] {
            let read_file = |path: &Path| match path.to_str().unwrap() {
                "/proc/meminfo" => Ok("MemTotal: 64000000 kB".to_owned()),
                "/proc/self/cgroup" => Ok(cgroups.to_owned()),
                path if path == format!("/sys/fs/cgroup/{limit_file}") => {
                    Ok("1000000\n".to_owned())
                }
                _ => Err(std::io::ErrorKind::NotFound.into()),
            };
            let capacity = Capacity::read_with(&Storage::None, &std::env::temp_dir(), &read_file);
            assert_eq!(capacity.unwrap().memory_bytes, 1_000_000, "{limit_file}");
        }
    }
}
