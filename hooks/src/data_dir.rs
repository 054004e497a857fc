//! A data directory: what is in it, and whose that is.
//!
//! Machines and disks outlive applications, and the next application may have the same name in the
//! same model. So a mark lies beside each data directory, on the same disk, that names the
//! application by something that dies with it. Beside, not inside: a member founds no cluster in a
//! directory with something it does not know.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::files::{self, FileError};

/// Mode of the mark: root's own.
const MODE: u32 = 0o600;

/// Folder of the member in its data directory (docs/formats/identity.md).
const MEMBER: &str = "member";

/// The mark of a directory that was put aside, in it.
const ARCHIVED_MARK: &str = "owner";

/// What the name of a folder with data that were put aside has between that of the folder they were in, and
/// the time.
const ASIDE: &str = ".old-";

/// What a fresh file system has.
const FRESH: &str = "lost+found";

/// Files that are counted for the disk usage; beyond that it is "more than".
const COUNTED_MAX: usize = 10_000;

/// An application, from its deployment to its removal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// UUID of its model.
    pub model: String,
    /// Name of the model, for people.
    pub model_name: String,
    /// Its name.
    pub application: String,
    /// Its cluster token: another application of this name gets another one.
    pub token: String,
}

/// What was found where a data directory is or would be.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DataDir {
    /// Where it is, or would be.
    pub path: PathBuf,
    /// True when there is a mark, readable or not.
    pub has_mark: bool,
    /// Whose it is, as the mark says.
    pub owner: Option<Owner>,
    /// True when anything is in it.
    pub has_contents: bool,
    /// True when a member has been started in it.
    pub has_member: bool,
    /// The member's cluster, as 16 hex digits.
    pub cluster_id: Option<String>,
}

impl DataDir {
    /// Looks at a directory, which need not be there.
    ///
    /// # Errors
    ///
    /// When something is there and cannot be read.
    pub fn read(path: PathBuf) -> Result<Self, FileError> {
        let mark = match files::read(&mark(&path))? {
            None => files::read(&path.join(ARCHIVED_MARK))?,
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

    /// Whose it is, for people.
    pub fn owner_text(&self) -> String {
        match (&self.owner, &self.cluster_id) {
            (Some(owner), _) => {
                format!("application {} of model {}", owner.application, owner.model_name)
            }
            (None, Some(cluster)) => format!("an earlier application (cluster {cluster})"),
            (None, None) => "an earlier application".to_owned(),
        }
    }

    /// Where everything in it goes when it is put aside at `now_s`, seconds since 1970.
    pub fn archive(&self, now_s: u64) -> PathBuf {
        beside(&self.path, &format!("{ASIDE}{now_s}"))
    }

    /// Puts it aside with its mark, by renaming: nothing is copied or deleted.
    ///
    /// # Errors
    ///
    /// When it cannot be renamed, as a mount point cannot.
    pub fn put_aside(&self, archive: &Path) -> Result<(), FileError> {
        let mark = mark(&self.path);
        // The mark goes first: whenever this ends, the directory and its mark are together.
        match fs::rename(&mark, self.path.join(ARCHIVED_MARK)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(FileError::of("put aside", &mark)(error))
            }
            _ => fs::rename(&self.path, archive).map_err(FileError::of("put aside", &self.path)),
        }
    }

    /// Marks it as `owner`'s. The disk has the mark before anything relies on it.
    ///
    /// # Errors
    ///
    /// When the mark cannot be written.
    pub fn mark(&self, owner: &Owner) -> Result<(), FileError> {
        let text = serde_json::to_string_pretty(owner).expect("an owner is always JSON");
        files::write(&mark(&self.path), &text, MODE).map(drop)
    }
}

/// The mark of a data directory.
pub fn mark(path: &Path) -> PathBuf {
    beside(path, ".owner")
}

/// The newest folder with data that were put aside: beside the data directory, or beside the member in it.
pub fn newest_archive(data_dir: &Path) -> Option<PathBuf> {
    let newest = newest_beside(data_dir).max(newest_beside(&data_dir.join(MEMBER)));
    newest.map(|(_, archive)| archive)
}

/// The newest folder that was put aside from `path`, after its time in seconds since 1970.
fn newest_beside(path: &Path) -> Option<(u64, PathBuf)> {
    let prefix = format!("{}{ASIDE}", path.file_name()?.to_str()?);
    let archive = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let time_s = name.strip_prefix(&prefix)?.split('-').next()?.parse().ok()?;
        Some((time_s, entry.path()))
    };
    fs::read_dir(path.parent()?).ok()?.flatten().filter_map(archive).max()
}

/// A path in the same folder, whose name has `ending` added.
pub(crate) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    path.with_file_name(name)
}

fn has_contents(path: &Path) -> io::Result<bool> {
    match fs::read_dir(path) {
        Ok(mut entries) => Ok(entries.any(|entry| entry.is_ok_and(|one| one.file_name() != FRESH))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// The disk usage of a folder, for people; what cannot be read is not counted.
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

/// Blocks of 512 bytes, as the operating system counts them.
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
    fn a_directory_says_whose_it_is_and_takes_that_along() {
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
        found.put_aside(&archive).unwrap();
        assert_eq!(DataDir::read(path.clone()).unwrap(), empty);
        assert_eq!(newest_archive(&path).as_ref(), Some(&archive));
        fs::create_dir_all(path.join("member.old-10-00bb")).unwrap();
        assert_eq!(newest_archive(&path), Some(path.join("member.old-10-00bb")));
        assert_eq!(DataDir::read(archive.clone()).unwrap(), DataDir { path: archive, ..found });
    }

    #[test]
    fn a_hook_that_is_killed_between_the_mark_and_the_directory_has_lost_neither() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd-0");
        fs::create_dir_all(path.join("member")).unwrap();
        DataDir::read(path.clone()).unwrap().mark(&owner()).unwrap();
        fs::rename(mark(&path), path.join(ARCHIVED_MARK)).unwrap();
        let found = DataDir::read(path).unwrap();
        assert_eq!(found.owner.as_ref(), Some(&owner()));
        let archive = found.archive(7);
        found.put_aside(&archive).unwrap();
        assert_eq!(DataDir::read(archive).unwrap().owner, Some(owner()));
    }

    #[test]
    fn a_fresh_file_system_is_empty_and_a_mark_of_another_release_is_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("quorate");
        fs::create_dir_all(path.join(FRESH)).unwrap();
        fs::write(mark(&path), "format 9").unwrap();
        let found = DataDir::read(path).unwrap();
        assert!(!found.has_contents && found.has_mark && found.owner.is_none());
    }

    #[test]
    fn the_room_is_that_of_everything_below() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(disk_usage(dir.path()), "0 MiB");
        fs::create_dir_all(dir.path().join("a/b")).unwrap();
        fs::write(dir.path().join("a/b/c"), vec![7; 3 << 20]).unwrap();
        let disk_usage = disk_usage(dir.path());
        assert!(disk_usage == "3 MiB" || disk_usage == "4 MiB", "{disk_usage}");
    }
}
