//! Names of the database files, and which one is the active database.
//!
//! A database is built under a temporary name and activated by a single rename. The `state-<n>.db` with the highest
//! number is the active one, and is always complete and fsynced. Any other file is left over from an interruption
//! and is removed.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::error::BackendError;
use super::schema;

/// The magic bytes at the start of every SQLite database.
pub(super) const SQLITE_START: &[u8] = b"SQLite format 3\0";
/// Where the header has the version needed to write the file, and the highest there is. SQLite opens a file with a
/// higher one read-only, which would look like a matter of permissions.
const WRITE_VERSION_AT: usize = 18;
const WRITE_VERSION_MAX: u8 = 2;

const PREFIX: &str = "state-";
const SUFFIX: &str = ".db";
const INCOMING_PREFIX: &str = "incoming-";
/// An old directory may have such files, which held snapshots.
const SCRATCH_PREFIX: &str = "scratch-";
const TEMPORARY_SUFFIXES: [&str; 2] = [".db-wal", SHARED_SUFFIX];
/// An old directory may also have a file with this suffix next to the active database.
const SHARED_SUFFIX: &str = ".db-shm";

/// The database of that number.
pub(super) fn state_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{PREFIX}{number:08}{SUFFIX}"))
}

/// The path of a database that is not active yet.
pub(crate) fn incoming_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{INCOMING_PREFIX}{number:08}{SUFFIX}"))
}

/// An empty file that makes the next start verify every value before it serves.
pub(super) fn damaged_path(directory: &Path) -> PathBuf {
    directory.join("damaged")
}

/// If the file cannot be created or a power cut loses it, the next process finds the damage in the background again.
pub(super) fn mark_damaged(directory: &Path) {
    let _ = fs::File::create(damaged_path(directory));
}

/// Finds the active database or creates an empty one, and removes leftover files.
pub(super) fn open_directory(directory: &Path) -> Result<(u64, PathBuf), BackendError> {
    fs::create_dir_all(directory).map_err(|error| BackendError::io("making", directory, error))?;
    let names = list(directory)?;
    let number = names.iter().filter_map(|name| state_number(name)).max();
    for name in &names {
        if is_leftover(name, number) {
            remove(&directory.join(name))?;
        }
    }
    match number {
        Some(number) => Ok((number, state_path(directory, number))),
        None => make_empty(directory).map(|path| (1, path)),
    }
}

/// Makes SQLite recover the write-ahead file of the database at `path`, if it has one, from the disk instead of the
/// page cache.
pub(super) fn reread_wal(path: &Path) -> Result<(), BackendError> {
    let wal = wal_path(path);
    match host::files::current().open(&wal).and_then(|file| file.sync_and_drop_cache()) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        outcome => outcome.map_err(|error| BackendError::io("syncing", &wal, error)),
    }
}

/// The number and path of the active database, if any. Changes nothing.
///
/// # Errors
/// When the directory cannot be listed.
pub(super) fn current_state(directory: &Path) -> Result<Option<(u64, PathBuf)>, BackendError> {
    let exists =
        directory.try_exists().map_err(|error| BackendError::io("listing", directory, error))?;
    let names = if exists { list(directory)? } else { Vec::new() };
    let number = names.iter().filter_map(|name| state_number(name)).max();
    Ok(number.map(|number| (number, state_path(directory, number))))
}

/// Checks that the active database starts with a valid SQLite header. Changes nothing.
///
/// # Errors
/// If the header is invalid or cannot be read.
pub(super) fn check(directory: &Path) -> Result<(), BackendError> {
    let Some((_, path)) = current_state(directory)? else { return Ok(()) };
    let start = read_start(&path, WRITE_VERSION_AT + 1)?;
    let is_writable = start.get(WRITE_VERSION_AT).is_some_and(|it| *it <= WRITE_VERSION_MAX);
    if start.is_empty() || (start.starts_with(SQLITE_START) && is_writable) {
        Ok(())
    } else {
        Err(BackendError::Corrupt { path, reason: "file is not a database".to_owned() })
    }
}

/// The first `bytes` of a file, or all of a shorter one.
fn read_start(path: &Path, bytes: usize) -> Result<Vec<u8>, BackendError> {
    let mut start = Vec::new();
    let read =
        fs::File::open(path).and_then(|file| file.take(bytes as u64).read_to_end(&mut start));
    read.map(|_| start).map_err(|error| BackendError::io("opening", path, error))
}

fn list(directory: &Path) -> Result<Vec<String>, BackendError> {
    let at = |error: std::io::Error| BackendError::io("listing", directory, error);
    fs::read_dir(directory)
        .map_err(at)?
        .map(|entry| Ok(entry.map_err(at)?.file_name().to_string_lossy().into_owned()))
        .collect()
}

fn state_number(name: &str) -> Option<u64> {
    name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
}

fn is_leftover(name: &str, current_state: Option<u64>) -> bool {
    if [INCOMING_PREFIX, SCRATCH_PREFIX].iter().any(|prefix| name.starts_with(prefix))
        || name.ends_with(SHARED_SUFFIX)
    {
        return true;
    }
    let base = TEMPORARY_SUFFIXES
        .iter()
        .find_map(|suffix| name.strip_suffix(suffix))
        .map_or(name.to_owned(), |base| format!("{base}{SUFFIX}"));
    state_number(&base).is_some_and(|number| Some(number) != current_state)
}

pub(super) fn remove(path: &Path) -> Result<(), BackendError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(BackendError::io("removing", path, error))
        }
        _ => Ok(()),
    }
}

/// Removes an inactive database and its auxiliary files.
pub(super) fn remove_state(directory: &Path, number: u64) -> Result<(), BackendError> {
    let path = state_path(directory, number);
    let base = path.with_extension("");
    for suffix in TEMPORARY_SUFFIXES {
        let mut beside = base.as_os_str().to_owned();
        beside.push(suffix);
        remove(Path::new(&beside))?;
    }
    remove(&path)
}

fn make_empty(directory: &Path) -> Result<PathBuf, BackendError> {
    let incoming = incoming_path(directory, 1);
    let connection = schema::create(&incoming)
        .map_err(|error| BackendError::sqlite("making", &incoming, &error))?;
    drop(connection);
    make_current(directory, &incoming, 1)
}

/// Activates a complete, closed database: fsyncs it and renames it to its final name.
pub(super) fn make_current(
    directory: &Path,
    incoming: &Path,
    number: u64,
) -> Result<PathBuf, BackendError> {
    let path = state_path(directory, number);
    fs::File::open(incoming)
        .and_then(|file| file.sync_all())
        .map_err(|error| BackendError::io("syncing", incoming, error))?;
    linux::files::rename(incoming, &path)
        .map_err(|error| BackendError::io("renaming", incoming, error))?;
    Ok(path)
}

/// The write-ahead file beside a database file.
pub(super) fn wal_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push("-wal");
    name.into()
}

/// Makes creations, renames and removals in the directory durable.
pub(super) fn sync_directory(directory: &Path) -> Result<(), BackendError> {
    linux::files::sync_directory(directory)
        .map_err(|error| BackendError::io("syncing", directory, error))
}
