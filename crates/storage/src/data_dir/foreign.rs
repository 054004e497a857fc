//! Classifies a data directory as new, ours, or unusable, before anything is written.
//!
//! Other programs keep their files in the data directory (k3s writes `config` and `name` there), so unrelated
//! entries beside `member` are ignored. Anything that looks like the data of a member, ours or etcd's, is not: a
//! first start there would serve an empty store in place of those data.

use std::fs;
use std::path::{Path, PathBuf};

use linux::files::is_system_entry;

use super::error::DataDirError;
use super::names::{
    BACKUP_SCRATCH, DATABASE, IDENTITY, LOCK, LOG, MEMBER, PINS, RECOVERING, RESTORE_SCRATCH,
    UNFINISHED, is_archive, is_etcd_archive, is_harmless, is_replaced,
};
use super::state::{BootRecord, IncarnationPurpose, Relation};
use super::{disk, layout, log_location, marker, mounts, sealed};

/// Files that exist only in a member's own directory.
const MEMBER_FILES: [&str; 3] = [IDENTITY, PINS, marker::FILE];

/// Suffixes of WAL segments, etcd's snapshot files and SQLite's write-ahead file.
const DATA_SUFFIXES: [&str; 3] = [".wal", ".snap", ".db-wal"];

/// Directory levels searched below the data directory: `default.etcd/member` is at level 2, and a segment in
/// `logs/<incarnation>/` at level 3.
const SEARCH_LEVELS_MAX: usize = 3;

/// Entries examined in that search. A directory with more is refused, because data cannot be ruled out.
const SEARCH_ENTRIES_MAX: usize = 10_000;

/// Refuses a directory that is neither new nor ours.
pub(super) fn check(path: &Path) -> Result<(), DataDirError> {
    let member = path.join(MEMBER);
    let has_identity = disk::is_there(&member.join(IDENTITY))?;
    mounts::check(path)?;
    if has_identity {
        return Ok(());
    }
    let foreign =
        |what: &str| Err(DataDirError::Foreign { path: path.to_owned(), what: what.to_owned() });
    let database = marker::database_of_etcd(path);
    if disk::is_there(&database)? && !marker::is_marker(&database) {
        return foreign(
            "holds the data of an etcd member; start quorate on it to import the data, or choose an empty \
             directory",
        );
    }
    let has_files = |part: &str| {
        layout::movable(&member.join(part))
            .map(|names| names.iter().any(|name| name != BACKUP_SCRATCH && name != RESTORE_SCRATCH))
    };
    if has_files(LOG)? || has_files(DATABASE)? {
        return foreign(
            "holds a log or a database but no identity file, so part of it was lost or it belongs \
             to another product; restore member/identity, or, if the other members have a quorum, move the \
             directory away and replace this member",
        );
    }
    if !disk::is_there(&member)? && disk::is_there(&path.join(RECOVERING))? {
        return foreign("was being recovered; run quorate recover again to finish the recovery");
    }
    // An archive accounts for the data of an imported etcd, and for logs in a `--wal-dir` in this directory.
    let has_archive = !layout::archives(path)?.is_empty();
    let mut names = disk::names(&member)?.into_iter();
    if let Some(name) = names.find(|name| !may_precede_identity(name, has_archive)) {
        return foreign(&format!(
            "is not empty ({name:?} is in member/) and has no identity file; restore member/identity, or \
             choose an empty directory"
        ));
    }
    let unfinished = layout::locate(path, UNFINISHED);
    if disk::is_there(&unfinished)? {
        return foreign(&format!(
            "holds a restore that was interrupted; run the restore again, or delete {}",
            unfinished.display()
        ));
    }
    let mut search =
        DataSearch { root: path, entries_left: SEARCH_ENTRIES_MAX, ignores_logs: has_archive };
    for name in disk::names(path)? {
        if name != MEMBER
            && !is_set_aside(&name, has_archive)
            && !is_harmless(&name)
            && let Some(found) = search.find(&path.join(name), 1)?
        {
            return foreign(&format!(
                "is not empty and has no identity file, and {} looks like a member's data; set --data-dir to \
                 the directory that contains member/, or move that data elsewhere",
                found.display()
            ));
        }
    }
    Ok(())
}

/// Whether the entry holds data that a recovery, a replacement or an import has moved out of the way.
fn is_set_aside(name: &str, has_archive: bool) -> bool {
    name == RECOVERING
        || is_archive(name)
        || is_replaced(name)
        || (has_archive && is_etcd_archive(name))
}

/// Whether `member/` may have this entry before it has an identity file.
fn may_precede_identity(name: &str, has_archive: bool) -> bool {
    let purposes = [IncarnationPurpose::Claim, IncarnationPurpose::Bootstrap];
    is_harmless(name)
        || is_set_aside(name, has_archive)
        || [LOCK, PINS, LOG, DATABASE, UNFINISHED].contains(&name)
        || Relation::Successor.file() == name
        || purposes.iter().any(|purpose| purpose.file() == name)
        || BootRecord::EARLY.iter().any(|record| record.file() == name)
        || name.ends_with(sealed::UNFINISHED_SUFFIX)
}

/// A bounded search for member data among the other entries of a data directory.
struct DataSearch<'a> {
    root: &'a Path,
    entries_left: usize,
    /// Whether raft logs are expected. They are no member without a database.
    ignores_logs: bool,
}

impl DataSearch<'_> {
    /// The first path at or below `path` that looks like member data. Symbolic links are followed.
    fn find(&mut self, path: &Path, level: usize) -> Result<Option<PathBuf>, DataDirError> {
        self.entries_left = self.entries_left.checked_sub(1).ok_or_else(|| {
            let what = format!(
                "is not empty (over {SEARCH_ENTRIES_MAX} other files) and has no identity file; choose a \
                 dedicated directory"
            );
            DataDirError::Foreign { path: self.root.to_owned(), what }
        })?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if is_system_entry(&name) || (self.ignores_logs && is_log(path, &name)) {
            return Ok(None);
        }
        let metadata = match fs::metadata(path) {
            Ok(metadata) => metadata,
            // A dangling link with such a name may lead to a disk that is not mounted.
            Err(error) if disk::is_absence(&error) => {
                let is_data =
                    is_data_directory(path) || path.ends_with(LOG) || path.ends_with(DATABASE);
                if is_data {
                    return Ok(Some(path.to_owned()));
                }
                return Ok(None);
            }
            Err(error) => return Err(DataDirError::io("reading", path, &error)),
        };
        if metadata.is_file() && is_data_file(path, level) {
            return Ok(Some(path.to_owned()));
        }
        if !metadata.is_dir() {
            return Ok(None);
        }
        if is_data_directory(path) {
            return Ok(Some(path.to_owned()));
        }
        if level < SEARCH_LEVELS_MAX {
            for name in disk::names(path)? {
                if let Some(found) = self.find(&path.join(name), level + 1)? {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
    }
}

/// A WAL segment, an entry of a directory `wal`, or a member's subdirectory of `--wal-dir`.
fn is_log(path: &Path, name: &str) -> bool {
    name.ends_with(".wal")
        || path.parent().is_some_and(|parent| parent.ends_with(LOG))
        || log_location::is_log_folder(name)
}

/// `member`, or a renamed one such as `member.bak`.
fn is_data_directory(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().split('.').next() == Some(MEMBER))
}

fn is_data_file(path: &Path, level: usize) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if MEMBER_FILES.contains(&&*name) {
        return true;
    }
    if DATA_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)) {
        return true;
    }
    let is_in = |folder: &str| path.parent().is_some_and(|parent| parent.ends_with(folder));
    if level > 1 && (is_in(LOG) || is_in(DATABASE)) {
        return true;
    }
    if name.starts_with("state-") && name.ends_with(".db") {
        return true;
    }
    // The member list of a v2 proxy: etcd would start there as a proxy again.
    path.ends_with("proxy/cluster")
}
