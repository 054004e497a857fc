//! A backup summary, as reported by `etcdutl snapshot status`.

use std::collections::HashSet;
use std::path::Path;

use serde::Serialize;
use store::RecordView;

use crate::format::key_digest::KeyDigester;
use crate::format::read::{BackupFile, ReadError};
use crate::format::records::parse_revision;
use crate::support::parallel::both;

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
    /// Reads the whole file and verifies its pages. As in etcd, the trailing checksum is not verified. An
    /// archive is unpacked into `TMPDIR` first.
    ///
    /// # Errors
    /// When it is no backup, or is damaged.
    pub fn of(path: &Path) -> Result<Self, ReadError> {
        let file = BackupFile::open_or_unpack(path, &std::env::temp_dir())?;
        let reader = file.reader();
        let mut hash = 0;
        let check = || {
            reader.check_and_visit(|key, value| {
                hash = crc32c::crc32c_append(crc32c::crc32c_append(hash, key), value);
            })
        };
        let (checked, counted) = both(check, || count_keys(&file));
        checked?;
        let version = file.storage_version()?.unwrap_or_default();
        let (revision, total_key) = counted?;
        Ok(Self { hash, revision, total_key, total_size: reader.database_bytes(), version })
    }
}

/// Returns the newest main revision that has a row, and the number of keys that exist at it.
fn count_keys(file: &BackupFile) -> Result<(i64, u64), ReadError> {
    let (mut newest, digester) = (0, KeyDigester::default());
    let mut live_keys = HashSet::with_hasher(foldhash::fast::FixedState::default());
    for pair in file.reader().bucket(KEYS)?.into_iter().flatten() {
        let (name, value) = pair?;
        let damaged = || {
            let what = format!("row {} in bucket \"key\" cannot be decoded", name.escape_ascii());
            ReadError::content(file.path(), what)
        };
        let (revision, is_deletion) = parse_revision(&name).ok_or_else(damaged)?;
        newest = revision.main;
        // `snapshot restore --bump-revision` leaves a row without a key.
        if value.is_empty() {
            continue;
        }
        let key = digester.digest(RecordView::parse(&value).map_err(|_| damaged())?.key);
        if is_deletion {
            live_keys.remove(&key);
        } else {
            live_keys.insert(key);
        }
    }
    Ok((newest, live_keys.len() as u64))
}
