//! A backup summary, as reported by `etcdutl snapshot status`.

use std::collections::HashSet;
use std::path::Path;

use serde::Serialize;
use store::RecordView;

use crate::format::read::{BackupFile, ReadError};
use crate::format::records::parse_revision;

/// The bucket whose last key is the newest revision.
const KEYS: &[u8] = b"key";

/// A summary of a backup, with etcd's field names and order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Status {
    /// CRC32C over the names of all buckets and what is in them.
    pub hash: u32,
    /// The newest main revision that has a row.
    pub revision: i64,
    /// Keys that exist at `revision`, as etcdutl counts since 3.6.
    #[serde(rename = "totalKey")]
    pub total_key: u64,
    /// Size of the database, bytes.
    #[serde(rename = "totalSize")]
    pub total_size: u64,
    /// The storage version; empty below 3.6.
    pub version: String,
}

impl Status {
    /// Verifies the file's pages, then reads all of it. As in etcd, the trailing checksum is not verified. An
    /// archive is unpacked into `TMPDIR` first.
    ///
    /// # Errors
    /// When it is no backup, or is damaged.
    pub fn of(path: &Path) -> Result<Self, ReadError> {
        let file = BackupFile::open_or_unpack(path, &std::env::temp_dir())?;
        let reader = file.reader();
        reader.check()?;
        let mut status = Self {
            hash: 0,
            revision: 0,
            total_key: 0,
            total_size: reader.database_bytes(),
            version: file.storage_version()?.unwrap_or_default(),
        };
        let mut live_keys = HashSet::new();
        for name in reader.names() {
            let name = name?;
            status.add(&name);
            for pair in reader.bucket(&name)?.into_iter().flatten() {
                let (key, value) = pair?;
                status.add(&key);
                status.add(&value);
                if name == KEYS {
                    status.revision = replay_row(path, &key, &value, &mut live_keys)?;
                }
            }
        }
        status.total_key = live_keys.len() as u64;
        Ok(status)
    }

    fn add(&mut self, bytes: &[u8]) {
        self.hash = crc32c::crc32c_append(self.hash, bytes);
    }
}

/// Applies a row of the bucket `key` to `live_keys`, and returns the row's main revision.
fn replay_row(
    path: &Path,
    name: &[u8],
    value: &[u8],
    live_keys: &mut HashSet<Box<[u8]>>,
) -> Result<i64, ReadError> {
    let damaged = || {
        let what = format!("row {} in bucket \"key\" cannot be decoded", name.escape_ascii());
        ReadError::content(path, what)
    };
    let (revision, is_deletion) = parse_revision(name).ok_or_else(damaged)?;
    // `snapshot restore --bump-revision` leaves a row without a key.
    if value.is_empty() {
        return Ok(revision.main);
    }
    let key = RecordView::parse(value).map_err(|_| damaged())?.key;
    if is_deletion {
        live_keys.remove(key);
    } else if !live_keys.contains(key) {
        live_keys.insert(key.into());
    }
    Ok(revision.main)
}
