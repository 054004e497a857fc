//! Where inactive member directories (archives and staged members) are kept, so that all data stays on its disk.
//!
//! `member`, `member/snap` and `member/wal` may each be *fixed*: a mount point or an operator's symlink, which must
//! not be renamed.
//!
//! ```text
//! NAME/                an inactive member directory
//! member/NAME/         the same, if `member` is fixed
//! member/snap/NAME/    its database, if `member/snap` is fixed; its `snap` is then a symlink to this directory
//! member/wal/NAME/     likewise its log
//! ```

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};

use super::disk::{self, PRIVATE};
use super::error::DataDirError;
use super::names::{DATABASE, LOG, MEMBER, PARTS, UNFINISHED, archive_time_s, is_inactive, stays};
use super::state::MemberFiles;
use super::{log_location, sealed};

/// Maximum directory entries examined when listing archives. There are normally only a few.
const ARCHIVES_MAX: usize = 10_000;

/// Whether `directory` must not be renamed. A copy of a fixed directory is fixed too while it has archives in it.
pub(super) fn is_fixed(directory: &Path) -> bool {
    !log_location::is_dedicated(directory)
        && (directory.is_symlink()
            || disk::is_mount(directory)
            || disk::names(directory).is_ok_and(|names| names.iter().any(|name| is_inactive(name))))
}

/// Whether `member` can be renamed with all its data.
pub(super) fn is_plain(path: &Path) -> bool {
    let member = path.join(MEMBER);
    !is_fixed(&member) && !PARTS.iter().any(|part| is_fixed(&member.join(part)))
}

/// The directories that may hold inactive member directories. Old archives are only in the data directory.
pub(super) fn homes(path: &Path) -> [PathBuf; 2] {
    [path.join(MEMBER), path.to_owned()]
}

/// Where the inactive directory `name` is, or is to be created.
pub(super) fn locate(path: &Path, name: &str) -> PathBuf {
    let [inside, beside] = homes(path).map(|home| home.join(name));
    let is_inside = inside.exists() || (!beside.exists() && is_fixed(&path.join(MEMBER)));
    if is_inside { inside } else { beside }
}

/// The directory with the identity of `name`. A staged member is inside a data directory of its own.
pub(super) fn member_directory(path: &Path, name: &str) -> PathBuf {
    let directory = locate(path, name);
    if name == UNFINISHED { directory.join(MEMBER) } else { directory }
}

/// The database directory, or its nearest ancestor that exists.
pub(super) fn database_disk(path: &Path) -> PathBuf {
    let database = path.join(MEMBER).join(DATABASE);
    database.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(path).to_owned()
}

/// Durably creates the member directory of `name`, and those of its `parts` that are fixed in `member`. Can be
/// repeated.
pub(super) fn make(path: &Path, name: &str, parts: &[&str]) -> Result<PathBuf, DataDirError> {
    let (member, directory) = (path.join(MEMBER), member_directory(path, name));
    make_directory(&directory, &member)?;
    for part in parts.iter().filter(|part| is_fixed(&member.join(part))) {
        let target = member.join(part).join(name);
        make_directory(&target, &member)?;
        link(path, &target, &directory.join(part))?;
    }
    Ok(directory)
}

fn make_directory(directory: &Path, member: &Path) -> Result<(), DataDirError> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(PRIVATE)
        .create(directory)
        .map_err(|error| DataDirError::io("making", directory, &error))?;
    // The service must be able to read what root has archived. For other users this fails and is not needed.
    if let Ok(owner) = fs::metadata(member) {
        let _ = lchown(directory, Some(owner.uid()), Some(owner.gid()));
    }
    directory.parent().map_or(Ok(()), sealed::sync_directory)
}

/// Durably makes `at` a symlink to `target`, unless it exists. Within the data directory the link is relative,
/// because a container sees that directory under another path.
pub(super) fn link(path: &Path, target: &Path, at: &Path) -> Result<(), DataDirError> {
    let parent = at.parent().unwrap_or(path);
    let create = || -> io::Result<()> {
        let (root, from, to) =
            (path.canonicalize()?, parent.canonicalize()?, target.canonicalize()?);
        match (from.strip_prefix(&root), to.strip_prefix(&root)) {
            (Ok(from), Ok(to)) => {
                symlink(from.iter().map(|_| "..").collect::<PathBuf>().join(to), at)
            }
            _ => symlink(&to, at),
        }
    };
    if !disk::is_there(at)? {
        create().map_err(|error| DataDirError::io("linking", at, &error))?;
    }
    sealed::sync_directory(parent)
}

/// Whether `directory` is, contains or links to a directory of the current member. Earlier releases archived an
/// operator's links by renaming them, and the operator may have made the same links again.
pub(super) fn is_live(path: &Path, directory: &Path) -> bool {
    let inode = |file: &Path| fs::metadata(file).ok().map(|found| (found.dev(), found.ino()));
    let Some(wanted) = inode(directory) else { return false };
    let member = path.join(MEMBER);
    [member.join(DATABASE), member.join(LOG), member].into_iter().any(|live| {
        let live = live.canonicalize().unwrap_or(live);
        live.ancestors().any(|ancestor| inode(ancestor) == Some(wanted))
    })
}

/// Deletes the database and the log of the inactive directory `name`, on whichever disk they are, unless the current
/// member uses them.
pub(super) fn remove_parts(path: &Path, name: &str) -> Result<(), DataDirError> {
    let directory = member_directory(path, name);
    let log = directory.join(LOG);
    if let Ok(Some(identity)) = MemberFiles::at(&directory).identity()
        && !is_live(path, &log)
    {
        log_location::delete(&log, &identity)?;
    }
    for part in PARTS {
        remove_unless_live(path, &path.join(MEMBER).join(part).join(name))?;
        remove_unless_live(path, &directory.join(part))?;
    }
    Ok(())
}

/// Deletes the inactive directory `name`, if it exists and the current member does not use it.
pub(super) fn remove(path: &Path, name: &str) -> Result<(), DataDirError> {
    remove_parts(path, name)?;
    homes(path).iter().try_for_each(|home| remove_unless_live(path, &home.join(name)))
}

fn remove_unless_live(path: &Path, directory: &Path) -> Result<(), DataDirError> {
    if is_live(path, directory) { Ok(()) } else { remove_tree(directory) }
}

/// Deletes a file or a directory, if it exists. Symlinks are not followed.
pub(super) fn remove_tree(path: &Path) -> Result<(), DataDirError> {
    let removed = fs::symlink_metadata(path).and_then(|found| {
        if found.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
    });
    match removed {
        Err(error) if !is_absence(&error) => Err(DataDirError::io("deleting", path, &error)),
        _ => Ok(()),
    }
}

fn is_absence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

/// The sorted entries of a directory that belong to its member.
pub(super) fn movable(directory: &Path) -> Result<Vec<String>, DataDirError> {
    let mut names = disk::names(directory)?;
    names.retain(|name| !stays(name));
    names.sort();
    Ok(names)
}

/// The archives of the data directory `path`, oldest first.
pub(super) fn archives(path: &Path) -> Result<Vec<PathBuf>, DataDirError> {
    let mut found = Vec::new();
    for home in homes(path) {
        let failed = |error: io::Error| DataDirError::io("listing", &home, &error);
        let entries = match fs::read_dir(&home) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            entries => entries.map_err(failed)?,
        };
        for entry in entries.take(ARCHIVES_MAX) {
            let entry = entry.map_err(failed)?;
            if let Some(time_s) = entry.file_name().to_str().and_then(archive_time_s) {
                found.push((time_s, entry.path()));
            }
        }
    }
    found.sort();
    Ok(found.into_iter().map(|(_, path)| path).collect())
}

pub(super) fn name_of(archive: &Path) -> String {
    archive.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
