//! The `Hash` and `HashKV` values that etcd would report for a database.

use std::collections::{HashMap, HashSet};

use crc32c::{crc32c, crc32c_append};
use store::{HashKv, RecordView, Revision};

use super::{Database, OfflineError, Pair};
use crate::format::read::ReadError;
use crate::format::records::parse_revision;

const KEYS: &[u8] = b"key";

/// Keys in the `meta` bucket that may differ between members with identical data.
const UNHASHED: [&[u8]; 3] = [b"consistent_index", b"term", b"storageVersion"];

impl Database {
    /// The result of the Hash RPC: a CRC32C over all buckets.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn hash(&self) -> Result<u32, OfflineError> {
        let mut hash = 0;
        for name in self.buckets()? {
            hash = crc32c_append(hash, &name);
            for pair in self.pairs(&name)? {
                let pair = pair?;
                if name != b"meta" || !UNHASHED.contains(&&pair.0[..]) {
                    hash = with_pair(hash, &pair);
                }
            }
        }
        Ok(hash)
    }

    /// The result of the HashKV RPC. Covers the rows after the compaction revision and the older rows visible at
    /// `revision`. If no key exists at `revision`, etcd includes all older rows.
    pub(super) fn hash_kv(&self, revision: i64) -> Result<HashKv, OfflineError> {
        let compact_revision = self.file.compacted_revision()?.unwrap_or(-1);
        let last = if revision > 0 { revision } else { i64::MAX };
        if last < compact_revision {
            return Err(OfflineError::Revision(api::Error::Compacted));
        }
        let found = if compact_revision > 0 { self.found_at(last)? } else { HashSet::new() };
        let (mut hash, mut newest) = (crc32c(KEYS), compact_revision.max(1));
        for pair in self.pairs(KEYS)? {
            let pair = pair?;
            let (at, _) = parse_revision(&pair.0).ok_or_else(|| self.damaged(&pair.0))?;
            newest = newest.max(at.main);
            let counts = at.main > compact_revision || found.is_empty() || found.contains(&at);
            if counts && at.main <= last {
                hash = with_pair(hash, &pair);
            }
        }
        if revision > newest {
            return Err(OfflineError::Revision(api::Error::FutureRevision));
        }
        Ok(HashKv { hash, compact_revision, hash_revision: last.min(newest) })
    }

    /// The revisions of the rows visible at `main`. Holds all live keys in memory, as a running member does.
    fn found_at(&self, main: i64) -> Result<HashSet<Revision>, OfflineError> {
        let mut keys = HashMap::new();
        for pair in self.pairs(KEYS)? {
            let (name, record) = pair?;
            let (at, is_deletion) = parse_revision(&name).ok_or_else(|| self.damaged(&name))?;
            if at.main > main {
                break;
            }
            let key = RecordView::parse(&record).map_err(|_| self.damaged(&name))?.key;
            if is_deletion {
                keys.remove(key);
            } else {
                keys.insert(key.to_vec(), at);
            }
        }
        Ok(keys.into_values().collect())
    }

    fn damaged(&self, row: &[u8]) -> ReadError {
        let what =
            format!("row {} in bucket \"key\" is not a valid key version", row.escape_ascii());
        ReadError::content(self.path(), what)
    }
}

fn with_pair(hash: u32, (key, value): &Pair) -> u32 {
    crc32c_append(crc32c_append(hash, key), value)
}
