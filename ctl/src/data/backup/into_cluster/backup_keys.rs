//! The keys that exist under a prefix at the restored revision. Keys and values stay in the downloaded files.

use std::collections::HashMap;
use std::fmt;
use std::hash::{BuildHasher, RandomState};

use api::mvccpb::KeyValue;
use backup::stores::Error;
use backup::{Change, KeyHistory, ReadError};
use bytes::Bytes;

use super::key_list::keys;

/// An index of the last version of each key.
pub struct BackupKeys<'a> {
    /// The source of the pairs, and of the TTLs of their leases.
    pub history: KeyHistory<'a>,
    /// Positions in [`KeyHistory::changes`], ascending.
    positions: Vec<usize>,
    /// The last revision in the backup's history that deleted keys under the prefix.
    pub last_deletion: Option<Deletion>,
}

/// The keys under the prefix that one revision deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deletion {
    pub revision: i64,
    pub key_count: u64,
}

impl<'a> BackupKeys<'a> {
    /// Reads the whole history once. Blocks.
    pub fn find(history: KeyHistory<'a>, prefix: Bytes) -> Result<Self, Error> {
        let (positions, last_deletion) = index(history.changes()?, &prefix)?;
        Ok(Self { history, positions, last_deletion })
    }

    /// The number of keys.
    pub fn count(&self) -> u64 {
        self.positions.len() as u64
    }

    /// The pairs in the order in which they were last written, which is the same for every call.
    pub fn pairs(&self) -> Result<impl Iterator<Item = Result<KeyValue, Error>>, Error> {
        let mut changes = self.history.changes()?.enumerate();
        Ok(self.positions.iter().map(move |wanted| {
            let found = changes.find(|(position, change)| position == wanted || change.is_err());
            let shorter = || Error::Other("the downloaded backup was truncated".to_owned());
            Ok(found.ok_or_else(shorter)?.1?.pair)
        }))
    }
}

impl fmt::Display for Deletion {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (revision, deleted) = (self.revision, keys(self.key_count));
        let before = revision - 1;
        write!(out, "revision {revision} deleted {deleted}: to undo that, pass --revision {before}")
    }
}

fn index(
    changes: impl Iterator<Item = Result<Change, ReadError>>,
    prefix: &[u8],
) -> Result<(Vec<usize>, Option<Deletion>), ReadError> {
    // Identify keys by a 128-bit hash, so that memory use does not depend on key length.
    let hashers = [RandomState::new(), RandomState::new()];
    let (mut live, mut last_deletion) = (HashMap::new(), None::<Deletion>);
    for (position, change) in changes.enumerate() {
        let Change { is_deletion, pair } = change?;
        if !pair.key.starts_with(prefix) {
            continue;
        }
        let hash = hashers.each_ref().map(|hasher| hasher.hash_one(&pair.key));
        if is_deletion {
            live.remove(&hash);
            let revision = pair.mod_revision;
            let earlier = last_deletion.filter(|deletion| deletion.revision == revision);
            let key_count = earlier.map_or(0, |deletion| deletion.key_count) + 1;
            last_deletion = Some(Deletion { revision, key_count });
        } else {
            live.insert(hash, position);
        }
    }
    let mut positions: Vec<usize> = live.into_values().collect();
    positions.sort_unstable();
    Ok((positions, last_deletion))
}
