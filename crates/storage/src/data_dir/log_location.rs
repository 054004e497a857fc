//! A raft log on a disk of its own.
//!
//! The log is in a subdirectory, named after the incarnation, of the directory that the operator chose, and
//! `member/wal` is a symlink to it. The name separates several members, or successive ones, that share that
//! directory. The symlink locates the log for starting, inspecting and deleting the member.

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};

use super::disk::{self, PRIVATE};
use super::error::DataDirError;
use super::identity::Identity;
use super::incarnation::Incarnation;
use super::names::{LOG, MEMBER};
use super::sealed;

/// Whether `log` is a symlink made by [`settle`], which belongs to one member. An operator's symlink belongs to the
/// data directory.
pub(super) fn is_dedicated(log: &Path) -> bool {
    let name = || fs::read_link(log).ok()?.file_name()?.to_str().map(is_log_folder);
    log.ends_with(LOG) && name() == Some(true)
}

/// Whether `name` is that of a member's subdirectory of the operator's directory.
pub(super) fn is_log_folder(name: &str) -> bool {
    name.parse::<Incarnation>().is_ok_and(|incarnation| incarnation.to_string() == name)
}

/// `dedicated`, unless it is only another spelling of `member/wal` in the data directory `path`.
pub(super) fn unless_default<'a>(path: &Path, dedicated: Option<&'a Path>) -> Option<&'a Path> {
    dedicated.filter(|root| resolved(root) != resolved(&path.join(MEMBER).join(LOG)))
}

/// `path` with the symlinks resolved in the part that exists.
fn resolved(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let resolve = |ancestor: &Path| {
        Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?))
    };
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.clone())
}

/// Makes `link` lead to this member's folder below `root`, durably.
///
/// # Errors
/// When the log was begun elsewhere, or the folder or the link cannot be made.
pub(super) fn settle(link: &Path, root: &Path, identity: &Identity) -> Result<(), DataDirError> {
    let at = |error| DataDirError::io("finding", root, &error);
    let place = std::path::absolute(root).map_err(at)?.join(identity.incarnation.to_string());
    if is_unused(link, identity) {
        fs::remove_dir(link).map_err(|error| DataDirError::io("removing", link, &error))?;
    }
    match fs::symlink_metadata(link) {
        Ok(found) => {
            let is = if found.is_symlink() { target(link)? } else { link.to_owned() };
            if resolved(&is) != resolved(&place) {
                return Err(DataDirError::LogElsewhere { is, wanted: place });
            }
            // The log's disk may have been replaced before the log was created.
            if identity.has_log { Ok(()) } else { make_durably(&place) }
        }
        // The log was created and is now missing. Opening the log reports that.
        Err(error) if error.kind() == io::ErrorKind::NotFound && identity.has_log => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            make_durably(&place)?;
            symlink(&place, link).map_err(|error| DataDirError::io("linking", link, &error))?;
            if let Some(directory) = link.parent() {
                sealed::sync_directory(directory)?;
            }
            Ok(())
        }
        Err(error) => Err(DataDirError::io("reading", link, &error)),
    }
}

/// Whether `log` is the empty directory of a restored member that has never run, which a link may replace.
pub(super) fn is_unused(log: &Path, identity: &Identity) -> bool {
    !identity.has_log
        && log.is_dir()
        && !log.is_symlink()
        && !disk::is_mount(log)
        && disk::names(log).is_ok_and(|names| names.is_empty())
}

/// Whether `link` is a symlink, ours or the operator's, to a folder that is missing or has no log segment: its disk
/// was replaced, or is not mounted. A folder that cannot be read is not lost.
pub(super) fn is_lost(link: &Path) -> bool {
    let has_no_segment = |names: Vec<String>| !names.iter().any(|name| name.ends_with(".wal"));
    link.is_symlink() && disk::names(link).is_ok_and(has_no_segment)
}

/// The operator's directory for logs, if this log is outside the data directory.
pub(super) fn root(link: &Path) -> Result<Option<PathBuf>, DataDirError> {
    if is_dedicated(link) { Ok(target(link)?.parent().map(Path::to_owned)) } else { Ok(None) }
}

/// Deletes a log outside the data directory that `link` leads to, if it is one.
pub(super) fn delete(link: &Path, identity: &Identity) -> Result<(), DataDirError> {
    if !is_dedicated(link) {
        return Ok(());
    }
    let place = target(link)?;
    // Delete only a directory that this member created: a symlink made by someone else may point anywhere.
    let is_ours = place.file_name().is_some_and(|name| *name == *identity.incarnation.to_string());
    if !is_ours {
        return Ok(());
    }
    match fs::remove_dir_all(&place) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(DataDirError::io("deleting", &place, &error))
        }
        _ => Ok(()),
    }
}

fn target(link: &Path) -> Result<PathBuf, DataDirError> {
    fs::read_link(link).map_err(|error| DataDirError::io("reading", link, &error))
}

/// Makes a directory and those above it; none of their names can be lost by a power cut.
fn make_durably(path: &Path) -> Result<(), DataDirError> {
    if path.is_dir() {
        return Ok(());
    }
    let parent = path.parent().unwrap_or(path);
    make_durably(parent)?;
    match fs::DirBuilder::new().mode(PRIVATE).create(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(DataDirError::io("making", path, &error))
        }
        _ => sealed::sync_directory(parent),
    }
}
