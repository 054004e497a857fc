//! Defragments etcd's database by writing a copy next to it. The copy replaces the original after fsync and
//! verification.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;

use bolt::{Reader, WriteError, Writer};
use linux::files::{rename, unless_refused};

use super::{Database, OfflineError};
use crate::format::free_space;
use crate::format::read::ReadError;

/// etcd removes files that begin with `db.tmp` at its start, so a crash leaves nothing for long.
const COPY: &str = "db.tmp.quorate";

/// What a pair takes on a page beside its key and value.
const ELEMENT_BYTES: usize = 16;

pub(super) fn defragment(data_dir: &Path) -> Result<(), OfflineError> {
    let database = &Database::open_exclusive(data_dir)?;
    let at = |doing| move |error| ReadError::io(doing, database.path(), error);
    database.file.reader().check()?;
    // Resolve symlinks, so that a link to another disk is preserved.
    let path = fs::canonicalize(database.path()).map_err(at("finding"))?;
    let copy = path.with_file_name(COPY);
    // Remove a copy left by a killed run. If this fails, creating the new copy reports the error.
    let _ = fs::remove_file(&copy);
    check_disk_space(database, free_space::bytes_free(&path)?)?;
    write(database, &copy).inspect_err(|_| drop(fs::remove_file(&copy)))?;
    Ok(rename(&copy, &path).map_err(at("replacing"))?)
}

fn check_disk_space(database: &Database, free_bytes: u64) -> Result<(), OfflineError> {
    const MB: u64 = 1_000_000;
    if free_bytes >= database.file.database_bytes() {
        return Ok(());
    }
    let mut bytes = 0;
    for pair in database.pairs(b"key")? {
        let (key, value) = pair?;
        bytes += (ELEMENT_BYTES + key.len() + value.len()) as u64;
    }
    if bytes > free_bytes {
        return Err(OfflineError::NoDiskSpace {
            needed_mb: bytes.div_ceil(MB),
            free_mb: free_bytes / MB,
        });
    }
    Ok(())
}

fn write(database: &Database, copy: &Path) -> Result<(), OfflineError> {
    let file = create_like(copy, database.path());
    let mut writer = file.and_then(Writer::new).map_err(WriteError::Io)?;
    for name in database.buckets()? {
        let mut bucket = writer.bucket(&name)?;
        for pair in database.pairs(&name)? {
            let (key, value) = pair?;
            bucket.put(&key, &value)?;
        }
        bucket.finish()?;
    }
    writer.finish()?.sink.sync_all().map_err(WriteError::Io)?;
    Reader::open(copy)?.check()?;
    Ok(())
}

/// Creates a file with the owner and mode of `other`, so that etcd's account can use a file created by root.
fn create_like(path: &Path, other: &Path) -> io::Result<File> {
    let other = fs::metadata(other)?;
    let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    let own = file.metadata()?;
    // A file system without owners refuses the call. A copy with another owner would lock etcd out.
    if (own.uid(), own.gid()) != (other.uid(), other.gid()) {
        fchown(&file, Some(other.uid()), Some(other.gid()))?;
    }
    unless_refused(file.set_permissions(other.permissions()))?;
    Ok(file)
}
