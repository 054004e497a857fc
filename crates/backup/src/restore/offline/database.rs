//! A database in etcd's format that no member has open.

use std::fs::File;
use std::path::{Path, PathBuf};

use bolt::Bucket;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::{OfflineError, own};
use crate::format::read::{BackupFile, ReadError};

/// Memory for iterating over a bucket in reverse. Buckets can only be read forwards, so this is done in chunks.
const REVERSED_BYTES_MAX: usize = 48 << 20;

/// A key and its value in a bucket.
pub type Pair = (Vec<u8>, Vec<u8>);

/// A backup or the database of a stopped etcd, locked so that etcd cannot start on it.
#[derive(Debug)]
pub struct Database {
    pub(super) file: BackupFile,
    _lock: File,
}

impl Database {
    /// Opens a file, or the one in a data directory.
    ///
    /// # Errors
    /// When its etcd runs, or it is something else.
    pub fn open(path: &Path) -> Result<Self, OfflineError> {
        let path = if path.is_dir() { file_in(path)? } else { path.to_owned() };
        Self::locked(&path, FlockOperation::NonBlockingLockShared)
    }

    /// Opens the database in a data directory with an exclusive lock.
    pub(super) fn open_exclusive(data_dir: &Path) -> Result<Self, OfflineError> {
        Self::locked(&file_in(data_dir)?, FlockOperation::NonBlockingLockExclusive)
    }

    fn locked(path: &Path, how: FlockOperation) -> Result<Self, OfflineError> {
        // NFS grants an exclusive lock only on a file that is open for writing.
        let is_exclusive = how == FlockOperation::NonBlockingLockExclusive;
        let open = || File::options().read(true).write(is_exclusive).open(path);
        let lock = bounded::check_regular_file(path, u64::MAX)
            .and_then(|()| open().or_else(|_| File::open(path)));
        let lock = lock.map_err(|error| ReadError::io("opening", path, error))?;
        match flock(&lock, how) {
            Ok(()) => Ok(Self { file: BackupFile::open(path)?, _lock: lock }),
            Err(Errno::WOULDBLOCK) => Err(OfflineError::InUse(path.to_owned())),
            Err(error) => Err(ReadError::io("locking", path, error.into()).into()),
        }
    }

    /// Where the file is.
    pub fn path(&self) -> &Path {
        self.file.path()
    }

    /// The names of the buckets, in order.
    ///
    /// # Errors
    /// When their list is damaged.
    pub fn buckets(&self) -> Result<Vec<Vec<u8>>, OfflineError> {
        Ok(self.file.reader().names().collect::<Result<_, _>>()?)
    }

    /// The pairs of a bucket from the last to the first, some at a time.
    ///
    /// # Errors
    /// When there is no such bucket, or it is damaged.
    pub fn reversed(
        &self,
        bucket: &[u8],
    ) -> Result<impl Iterator<Item = Result<Vec<Pair>, OfflineError>>, OfflineError> {
        self.reversed_by(bucket, REVERSED_BYTES_MAX)
    }

    fn reversed_by(
        &self,
        bucket: &[u8],
        bytes_max: usize,
    ) -> Result<impl Iterator<Item = Result<Vec<Pair>, OfflineError>>, OfflineError> {
        let (mut parts, mut part, mut bytes) = (Vec::new(), 0..0, 0);
        for pair in self.pairs(bucket)? {
            let (key, value) = pair?;
            part.end += 1;
            bytes += size_of::<Pair>() + key.len() + value.len();
            if bytes >= bytes_max {
                parts.push(part.clone());
                (part.start, bytes) = (part.end, 0);
            }
        }
        parts.push(part);
        Ok(parts.into_iter().rev().map(move |part| {
            let pairs = self.pairs(bucket)?.take(part.end).enumerate();
            let pairs = pairs.filter(|(number, pair)| part.contains(number) || pair.is_err());
            let mut pairs: Vec<Pair> = pairs.map(|(_, pair)| pair).collect::<Result<_, _>>()?;
            pairs.reverse();
            Ok(pairs)
        }))
    }

    pub(super) fn pairs(&self, bucket: &[u8]) -> Result<Bucket<'_>, OfflineError> {
        let pairs = self.file.reader().bucket(bucket)?;
        pairs.ok_or_else(|| OfflineError::NoBucket(bucket.escape_ascii().to_string()))
    }
}

fn file_in(data_dir: &Path) -> Result<PathBuf, OfflineError> {
    if own::is_quorate_dir(data_dir) {
        return Err(OfflineError::NotEtcdFormat(data_dir.to_owned()));
    }
    let path = data_dir.join("member/snap/db");
    // For any other problem, opening the file reports the error.
    if path.try_exists().is_ok_and(|exists| !exists) {
        return Err(OfflineError::NoDatabase(data_dir.to_owned()));
    }
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_is_reversed_under_any_memory_limit() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let mut writer = bolt::Writer::new(file.as_file()).expect("room");
        let mut bucket = writer.bucket(b"key").expect("a name");
        (0..100).for_each(|key| bucket.put(&[key], &[7; 100]).expect("sorted"));
        bucket.finish().expect("room");
        writer.finish().expect("room");
        let database = Database::open(file.path()).expect("a database");
        for bytes_max in [1, 1000, usize::MAX] {
            let parts = database.reversed_by(b"key", bytes_max).expect("a bucket");
            let keys = parts.flat_map(|part| part.expect("whole")).map(|(key, _)| key[0]);
            assert!(keys.eq((0..100).rev()), "{bytes_max}");
        }
    }
}
