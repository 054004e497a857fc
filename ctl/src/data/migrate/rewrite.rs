//! Edits one key of a bolt file, in a copy that is renamed into place when complete.

use std::error::Error;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use backup::BackupFile;

use super::failed;
use crate::model::failure::{Failure, without_errno};
use crate::output::size;

const BUFFER_BYTES: usize = 1 << 20;

/// A put or deletion of one key in a bolt file.
pub struct Edit {
    /// A bucket that the file has.
    pub bucket: &'static str,
    /// The key in the bucket.
    pub key: &'static str,
    /// The new value; `None` deletes the key.
    pub value: Option<Vec<u8>>,
}

/// A file that is removed when dropped. Its name is fixed, so the next run replaces what a killed one left.
pub struct Temporary(PathBuf);

impl Temporary {
    /// The temporary file `<file>.<suffix>.tmp`.
    pub fn beside(file: &Path, suffix: &str) -> Self {
        let mut path = file.as_os_str().to_owned();
        path.push(format!(".{suffix}.tmp"));
        Self(path.into())
    }

    /// The temporary file's path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Appends the SHA-256 checksum that turns a bolt database into a snapshot file.
    pub fn append_sum(&self) -> Result<(), Failure> {
        let sum = BackupFile::open(&self.0).and_then(|file| file.sum(true)).map_err(failed)?;
        let file = File::options().append(true).open(&self.0);
        file.and_then(|mut file| file.write_all(&sum)).map_err(|error| at(&self.0, error))
    }

    /// Syncs the file and durably renames it to `path`.
    pub fn rename(self, path: &Path) -> Result<(), Failure> {
        let synced = File::open(&self.0).and_then(|file| file.sync_all());
        synced.and_then(|()| linux::files::rename(&self.0, path)).map_err(|error| at(path, error))
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // Fails harmlessly if the file was renamed.
        let _ = fs::remove_file(&self.0);
    }
}

/// A copy with the edit, of the same owner and mode.
pub fn rewrite(original: &Path, edit: &Edit) -> Result<Temporary, Failure> {
    let reader = bolt::Reader::open(original).map_err(failed)?;
    let copy = Temporary::beside(original, "new");
    check_disk_space(copy.path(), reader.database_bytes())?;
    let writing = || {
        let like = fs::metadata(original)?;
        // Replace a leftover instead of opening it: it may be a symlink.
        let _ = fs::remove_file(copy.path());
        let file =
            File::options().write(true).create_new(true).mode(like.mode()).open(copy.path())?;
        let own = file.metadata()?;
        if (own.uid(), own.gid()) != (like.uid(), like.gid()) {
            fchown(&file, Some(like.uid()), Some(like.gid()))?;
        }
        write(&reader, file, edit)
    };
    writing().map_err(|error| at(copy.path(), error))?;
    Ok(copy)
}

/// Fails if the file's disk has less than `bytes` of free space.
pub fn check_disk_space(file: &Path, bytes: u64) -> Result<(), Failure> {
    let free =
        backup::bytes_free(linux::files::directory_of(file)).map_err(|error| at(file, error))?;
    if free < bytes {
        return Err(at(
            file,
            format!(
                "not enough disk space: {} needed, {} free (free some space on that disk)",
                size(bytes),
                size(free)
            ),
        ));
    }
    Ok(())
}

/// Prefixes an error with the file's path.
pub fn at(file: &Path, error: impl ToString) -> Failure {
    failed(format!("{}: {}", file.display(), without_errno(&error.to_string())))
}

fn write(reader: &bolt::Reader, file: File, edit: &Edit) -> Result<(), Box<dyn Error>> {
    let mut writer = bolt::Writer::new(BufWriter::with_capacity(BUFFER_BYTES, file))?;
    let edited = edit.key.as_bytes();
    for name in reader.names() {
        let name = name?;
        let is_edited = name == edit.bucket.as_bytes();
        let mut pending = if is_edited { edit.value.as_ref() } else { None };
        let mut bucket = writer.bucket(&name)?;
        for pair in reader.bucket(&name)?.into_iter().flatten() {
            let (key, value) = pair?;
            if edited <= &key[..]
                && let Some(value) = pending.take()
            {
                bucket.put(edited, value)?;
            }
            if !is_edited || key != edited {
                bucket.put(&key, &value)?;
            }
        }
        pending.map_or(Ok(()), |value| bucket.put(edited, value))?;
        bucket.finish()?;
    }
    Ok(writer.finish()?.sink.flush()?)
}
