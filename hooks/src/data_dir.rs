//! Inspects a data directory and determines which application owns it.
//!
//! Machines and disks outlive applications, and a later application may have the same name in the same model. So an
//! owner marker next to each data directory, on the same disk, identifies the application by its cluster token. The
//! marker is outside the directory because a member refuses to bootstrap in a directory with unknown files.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::files::{self, FileError};

/// Mode of the owner marker: root only.
const MODE: u32 = 0o600;

/// The member's subdirectory of the data directory (docs/formats/identity.md).
const MEMBER: &str = "member";

/// Name of the owner marker inside an archived directory.
const ARCHIVED_MARKER: &str = "owner";

/// Separates the original name from the timestamp in the name of an archived directory.
const ARCHIVE_INFIX: &str = ".old-";

/// Maximum number of files counted for disk usage. Beyond it the result reads "more than".
const COUNTED_MAX: usize = 10_000;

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
    /// Inspects a directory, which need not exist.
    ///
    /// # Errors
    ///
    /// When the directory or its marker exists and cannot be read.
    pub fn read(path: PathBuf) -> Result<Self, FileError> {
        let mark = match files::read(&mark(&path))? {
            None => files::read(&path.join(ARCHIVED_MARKER))?,
            mark => mark,
        };
        let member = path.join(MEMBER);
        let identity = files::read(&member.join("identity"))?.unwrap_or_default();
        let cluster = identity.lines().find_map(|line| line.strip_prefix("cluster "));
        Ok(Self {
            has_mark: mark.is_some(),
            owner: mark.and_then(|text| serde_json::from_str(&text).ok()),
            has_contents: has_contents(&path).map_err(FileError::of("read", &path))?,
            has_member: member.is_dir(),
            cluster_id: cluster.map(str::to_owned),
            path,
        })
    }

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

    /// Archives the directory with its marker by renaming. Nothing is copied or deleted.
    ///
    /// # Errors
    ///
    /// When the rename fails, for example on a mount point.
    pub fn move_to_archive(&self, archive: &Path) -> Result<(), FileError> {
        let mark = mark(&self.path);
        // Move the marker into the directory first, so that a crash at any point leaves them together.
        match fs::rename(&mark, self.path.join(ARCHIVED_MARKER)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(FileError::of("archive", &mark)(error))
            }
            _ => fs::rename(&self.path, archive).map_err(FileError::of("archive", &self.path)),
        }
    }

    /// Writes the owner marker durably.
    ///
    /// # Errors
    ///
    /// When the marker cannot be written.
    pub fn mark(&self, owner: &Owner) -> Result<(), FileError> {
        let text = serde_json::to_string_pretty(owner).expect("an owner always serializes to JSON");
        files::write(&mark(&self.path), &text, MODE).map(drop)
    }
}

/// Path of a data directory's owner marker.
pub fn mark(path: &Path) -> PathBuf {
    beside(path, ".owner")
}

/// The newest archived directory, either next to the data directory or next to the member directory inside it.
pub fn newest_archive(data_dir: &Path) -> Option<PathBuf> {
    let newest = newest_beside(data_dir).max(newest_beside(&data_dir.join(MEMBER)));
    newest.map(|(_, archive)| archive)
}

/// The newest archive of `path`, with its Unix timestamp.
fn newest_beside(path: &Path) -> Option<(u64, PathBuf)> {
    let prefix = format!("{}{ARCHIVE_INFIX}", path.file_name()?.to_str()?);
    let archive = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let time_s = name.strip_prefix(&prefix)?.split('-').next()?.parse().ok()?;
        Some((time_s, entry.path()))
    };
    fs::read_dir(path.parent()?).ok()?.flatten().filter_map(archive).max()
}

/// The sibling path whose name has `ending` appended.
pub(crate) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    path.with_file_name(name)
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

#[cfg(test)]
mod tests {
    use super::*;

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
        assert_eq!(newest_archive(&path).as_ref(), Some(&archive));
        fs::create_dir_all(path.join("member.old-10-00bb")).unwrap();
        assert_eq!(newest_archive(&path), Some(path.join("member.old-10-00bb")));
        assert_eq!(DataDir::read(archive.clone()).unwrap(), DataDir { path: archive, ..found });
    }

    #[test]
    fn hook_killed_between_marker_and_directory_rename_loses_neither() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd-0");
        fs::create_dir_all(path.join("member")).unwrap();
        DataDir::read(path.clone()).unwrap().mark(&owner()).unwrap();
        fs::rename(mark(&path), path.join(ARCHIVED_MARKER)).unwrap();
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
        fs::write(mark(&path), "format 9").unwrap();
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
}
