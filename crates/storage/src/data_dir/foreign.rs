//! Telling a new directory, one of ours, and something else apart, before anything is written.

use std::fs;
use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use super::claim::Purpose;
use super::kin::HEIR;
use super::staged::{UNFINISHED, database_of_etcd};
use super::{DATABASE, DataDirError, IDENTITY, LOCK, LOG, MEMBER, PINS, archive, replacement};

/// What a fresh file system or an interrupted first start may leave.
const HARMLESS: [&str; 2] = ["lost+found", "fixtures"];

/// Refuses a directory that is neither new nor ours.
pub(super) fn check(path: &Path) -> Result<(), DataDirError> {
    let member = path.join(MEMBER);
    if is_there(&member.join(IDENTITY))? {
        return Ok(());
    }
    let foreign =
        |what: &str| Err(DataDirError::Foreign { path: path.to_owned(), what: what.to_owned() });
    if is_there(&database_of_etcd(path))? {
        return foreign(
            "holds the data of an etcd member; start quorate on it, which imports them, or choose an empty \
             directory",
        );
    }
    if !names(&member.join(LOG))?.is_empty() || !names(&member.join(DATABASE))?.is_empty() {
        return foreign(
            "holds a log or a database but no identity file, so part of it was lost or it belongs \
             to another product; restore member/identity, or move the directory away and replace \
             this member",
        );
    }
    if !is_there(&member)? && is_there(&path.join(replacement::UNFINISHED))? {
        return foreign("was being recovered; run quorate recover once more to finish that");
    }
    let known = |name: &String| {
        is_harmless(name)
            || [LOCK, PINS, LOG, DATABASE, HEIR].contains(&name.as_str())
            || [Purpose::Claim, Purpose::Founding].iter().any(|drawn| drawn.file() == name)
            || super::BootRecord::EARLY.iter().any(|record| record.file() == name)
            || name.ends_with(super::sealed::UNFINISHED_SUFFIX)
    };
    let unknown = names(path)?
        .into_iter()
        .filter(|name| {
            let is_ours = [MEMBER, replacement::UNFINISHED].contains(&name.as_str())
                || archive::is_one(name)
                || replacement::is_kept(name);
            !is_ours && !is_harmless(name)
        })
        .filter(|name| !is_socket(&path.join(name)))
        .chain(names(&member)?.into_iter().filter(|name| !known(name)))
        .next();
    match unknown {
        None => Ok(()),
        Some(name) if name == UNFINISHED => foreign(&format!(
            "holds a restore that was interrupted; run it again, or delete {}",
            path.join(UNFINISHED).display()
        )),
        Some(name) => foreign(&format!(
            "is not empty ({name:?} is in it) and has no identity file; choose an empty directory"
        )),
    }
}

/// Whether something of that name may be in a directory that counts as empty.
pub(super) fn is_harmless(name: &str) -> bool {
    HARMLESS.contains(&name)
}

/// A socket holds nobody's data, and those of this member are open by now.
fn is_socket(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.file_type().is_socket())
}

pub(super) fn is_there(path: &Path) -> Result<bool, DataDirError> {
    match fs::symlink_metadata(path) {
        Ok(_) => Ok(true),
        Err(error) if is_absence(&error) => Ok(false),
        Err(error) => Err(DataDirError::io("reading", path, &error)),
    }
}

pub(super) fn names(path: &Path) -> Result<Vec<String>, DataDirError> {
    let at = |error: io::Error| DataDirError::io("reading", path, &error);
    match fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| Ok(entry.map_err(at)?.file_name().to_string_lossy().into_owned()))
            .collect(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(at(error)),
    }
}

/// No answer is not absence: only these say that the file does not exist.
fn is_absence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound)
}
