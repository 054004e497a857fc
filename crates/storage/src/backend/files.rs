//! Names of the database files, and which database is active.
//!
//! A database is the file `state-<n>.db` and the directory `history-<n>`. It is built under temporary names, and
//! activated by renaming the file. The `state-<n>.db` with the highest number is the active one, and is always complete
//! and fsynced. Any other file is left over from an interruption and is removed.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::error::BackendError;
use super::schema::FORMAT_CURRENT;

/// The magic bytes at the start of every SQLite database.
pub(super) const SQLITE_START: &[u8] = b"SQLite format 3\0";
/// Where the header has the version needed to write the file, and the highest there is. SQLite opens a file with a
/// higher one read-only, which would look like a matter of permissions.
const WRITE_VERSION_AT: usize = 18;
const WRITE_VERSION_MAX: u8 = 2;
/// Where the header has `user_version`, as four bytes in big endian.
const FORMAT_AT: usize = 60;

const PREFIX: &str = "state-";
const SUFFIX: &str = ".db";
const INCOMING_PREFIX: &str = "incoming-";
const HISTORY_PREFIX: &str = "history-";
/// An old directory may have such files, which held snapshots.
const SCRATCH_PREFIX: &str = "scratch-";
const TEMPORARY_SUFFIXES: [&str; 2] = [".db-wal", SHARED_SUFFIX];
/// An old directory may also have a file with this suffix next to the active database.
const SHARED_SUFFIX: &str = ".db-shm";

/// The database of that number.
pub(crate) fn state_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{PREFIX}{number:08}{SUFFIX}"))
}

/// The directory with the history files of that database.
pub(crate) fn history_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(history_name(number))
}

fn history_name(number: u64) -> String {
    format!("{HISTORY_PREFIX}{number:08}")
}

/// The file and the history directory of a database that is not active yet. The directory's name does not begin like
/// the file's, because release 0.6 would fail to remove it.
pub(super) fn incoming_paths(directory: &Path, number: u64) -> (PathBuf, PathBuf) {
    let name = format!("{INCOMING_PREFIX}{number:08}");
    (directory.join(format!("{name}{SUFFIX}")), directory.join(format!("{HISTORY_PREFIX}{name}")))
}

/// An empty file that makes the next start verify every value before it serves.
pub(super) fn damaged_path(directory: &Path) -> PathBuf {
    directory.join("damaged")
}

/// If the file cannot be created or a power cut loses it, the next process finds the damage in the background again.
pub(super) fn mark_damaged(directory: &Path) {
    let _ = fs::File::create(damaged_path(directory));
}

/// Removes leftover files, and returns the number of the active database, if any.
pub(super) fn open_directory(directory: &Path) -> Result<Option<u64>, BackendError> {
    fs::create_dir_all(directory).map_err(|error| BackendError::io("making", directory, error))?;
    let names = list(directory)?;
    let number = names.iter().filter_map(|name| state_number(name)).max();
    let leftovers = names.iter().filter(|name| is_leftover(name, number));
    // The files go first, so that no database is left without its history.
    let (histories, others): (Vec<_>, Vec<_>) = leftovers.partition(|name| is_history(name));
    others.into_iter().try_for_each(|name| remove(&directory.join(name)))?;
    histories.into_iter().try_for_each(|name| remove_history(&directory.join(name)))?;
    Ok(number)
}

/// Makes SQLite recover the write-ahead file of the database at `path`, if it has one, from the disk instead of the
/// page cache.
pub(super) fn reread_wal(path: &Path) -> Result<(), BackendError> {
    let wal = wal_path(path);
    match host::files::current().open(&wal).and_then(|file| file.sync_and_drop_cache()) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        outcome => outcome.map_err(|error| BackendError::io("syncing", &wal, error)),
    }
}

/// The number and path of the active database, if any. Changes nothing.
///
/// # Errors
/// When the directory cannot be listed.
pub(super) fn current_state(directory: &Path) -> Result<Option<(u64, PathBuf)>, BackendError> {
    let number = list_if_present(directory)?.iter().filter_map(|name| state_number(name)).max();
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

/// Whether the history of the database at `path` is in its tables. The header suffices, because no database changes from
/// such a format to the current one in place.
pub(super) fn has_older_format(path: &Path) -> Result<bool, BackendError> {
    let start = read_start(path, FORMAT_AT + 4)?;
    let format = start.get(FORMAT_AT..).and_then(|rest| rest.try_into().ok());
    Ok(format.is_some_and(|format| i64::from(i32::from_be_bytes(format)) < FORMAT_CURRENT))
}

/// The length of the database file of that number, its write-ahead file and its history files.
pub(super) fn state_bytes(directory: &Path, number: u64) -> u64 {
    let path = state_path(directory, number);
    let history = fs::read_dir(history_path(directory, number)).into_iter().flatten().flatten();
    let paths = [wal_path(&path), path].into_iter().chain(history.map(|entry| entry.path()));
    paths.filter_map(|path| fs::metadata(path).ok()).map(|found| found.len()).sum()
}

/// The first `bytes` of a file, or all of a shorter one.
fn read_start(path: &Path, bytes: usize) -> Result<Vec<u8>, BackendError> {
    let mut start = Vec::new();
    let read =
        fs::File::open(path).and_then(|file| file.take(bytes as u64).read_to_end(&mut start));
    read.map(|_| start).map_err(|error| BackendError::io("opening", path, error))
}

pub(super) fn list_if_present(directory: &Path) -> Result<Vec<String>, BackendError> {
    let exists =
        directory.try_exists().map_err(|error| BackendError::io("listing", directory, error))?;
    if exists { list(directory) } else { Ok(Vec::new()) }
}

fn list(directory: &Path) -> Result<Vec<String>, BackendError> {
    let at = |error: io::Error| BackendError::io("listing", directory, error);
    fs::read_dir(directory)
        .map_err(at)?
        .map(|entry| Ok(entry.map_err(at)?.file_name().to_string_lossy().into_owned()))
        .collect()
}

pub(super) fn state_number(name: &str) -> Option<u64> {
    name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
}

pub(crate) fn is_history(name: &str) -> bool {
    let rest = name.strip_prefix(HISTORY_PREFIX);
    rest.is_some_and(|rest| rest.trim_start_matches(INCOMING_PREFIX).parse::<u64>().is_ok())
}

fn is_leftover(name: &str, current_state: Option<u64>) -> bool {
    if is_history(name) {
        return current_state.is_none_or(|number| name != history_name(number));
    }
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
    removed_or_absent(path, fs::remove_file(path))
}

pub(super) fn remove_history(path: &Path) -> Result<(), BackendError> {
    removed_or_absent(path, fs::remove_dir_all(path))
}

fn removed_or_absent(path: &Path, outcome: io::Result<()>) -> Result<(), BackendError> {
    match outcome {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(BackendError::io("removing", path, error))
        }
        _ => Ok(()),
    }
}

/// Durably removes a database. Its file goes first, so that no start finds it without its other parts.
pub(super) fn remove_state(directory: &Path, number: u64) -> Result<(), BackendError> {
    let path = state_path(directory, number);
    remove(&path)?;
    sync_directory(directory)?;
    let base = path.with_extension("");
    for suffix in TEMPORARY_SUFFIXES {
        let mut beside = base.as_os_str().to_owned();
        beside.push(suffix);
        remove(Path::new(&beside))?;
    }
    // NFS keeps a file that a reader has open, and with it the directory. The next start removes both.
    if let Err(error) = remove_history(&history_path(directory, number)) {
        tracing::warn!(%error, "cannot remove the history of a replaced database");
    }
    Ok(())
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
