//! A backup summary, as reported by `etcdutl snapshot status`.

use std::path::Path;

use serde::Serialize;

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
    /// Pairs in all buckets.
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
        for name in reader.names() {
            let name = name?;
            status.add(&name);
            for pair in reader.bucket(&name)?.into_iter().flatten() {
                let (key, value) = pair?;
                status.add(&key);
                status.add(&value);
                status.total_key += 1;
                if name == KEYS
                    && let Some((revision, _)) = parse_revision(&key)
                {
                    status.revision = revision.main;
                }
            }
        }
        Ok(status)
    }

    fn add(&mut self, bytes: &[u8]) {
        self.hash = crc32c::crc32c_append(self.hash, bytes);
    }
}
