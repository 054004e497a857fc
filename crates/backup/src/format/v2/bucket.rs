//! The bucket `quorate_v2` of a snapshot file (docs/design/formats/backup.md). etcd ignores it.

use std::io::{Seek, Write};

use api::v2_backup::V2Position;
use bolt::BucketWriter;
use prost::Message;
use storage::Export;
use store::v2::auth_paths;

use super::{StoredNode, V2Changes, position_of};
use crate::format::read::{BackupFile, ReadError};
use crate::format::write::WriteError;

pub(crate) const BUCKET: &str = "quorate_v2";

/// The keys, in bucket order. The prefixes are followed by a number.
const HEADER: &[u8] = b"header";
const NODE: &[u8] = b"node_";
const EVENT: &[u8] = b"recent_";

/// Which v2 data a snapshot gets.
#[derive(Clone, Copy, Debug, Default)]
pub struct V2Scope {
    /// The caller may read v2 data even while v2 authentication is on.
    pub is_v2_root: bool,
    /// Leave out all v3 data.
    pub is_v2_only: bool,
    /// With `is_v2_only`: write only the events after this position, if the member still has them.
    pub since: Option<V2Position>,
}

/// The fields of [`V2Changes`] without the data, and the `consistent_index` of the file that it was written into.
#[derive(Clone, PartialEq, Message)]
struct Header {
    #[prost(message, required, tag = "1")]
    position: V2Position,
    #[prost(bool, tag = "2")]
    is_withheld: bool,
    #[prost(bool, tag = "3")]
    is_delta: bool,
    #[prost(uint64, tag = "4")]
    applied_index: u64,
}

/// Fills the bucket. It stays empty if the cluster has never had a v2 key.
pub(crate) fn write<W: Write + Seek>(
    rows: &Export,
    scope: &V2Scope,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let applied_index = rows.position().unwrap_or_default().index;
    let mut header = Header { applied_index, ..Header::default() };
    // Decided from the exported state, because authentication may have been enabled since the request arrived.
    if !scope.is_v2_root && rows.has_v2_node(&auth_paths::place(&[auth_paths::ENABLED]))? {
        header.is_withheld = true;
        return Ok(bucket.put(HEADER, &header.encode_to_vec())?);
    }
    let since = if scope.is_v2_only { scope.since } else { None };
    rows.each_v2_event(|event| {
        header.position = position_of(&event);
        header.is_delta |= since == Some(header.position);
        Ok::<_, WriteError>(())
    })?;
    if header.position.index == 0 {
        return Ok(());
    }
    bucket.put(HEADER, &header.encode_to_vec())?;
    let after = if header.is_delta { since.map_or(0, |since| since.index) } else { 0 };
    if !header.is_delta {
        // Numbered, because a path can be longer than a bolt key.
        let mut number = 0;
        rows.each_v2_node(|path, node| {
            number += 1;
            let node = StoredNode { path: path.to_owned(), node: node.to_vec() };
            Ok::<_, WriteError>(bucket.put(&key(NODE, number), &node.encode_to_vec())?)
        })?;
    }
    rows.each_v2_event(|event| match event.index().0 {
        index if index > after => Ok(bucket.put(&key(EVENT, index), &event.to_bytes())?),
        _ => Ok(()),
    })
}

fn key(prefix: &[u8], number: u64) -> Vec<u8> {
    [prefix, &number.to_be_bytes()].concat()
}

impl BackupFile {
    /// As [`Self::v2`], without nodes and events.
    ///
    /// # Errors
    /// When the bucket is damaged.
    pub fn v2_header(&self) -> Result<Option<V2Changes>, ReadError> {
        // etcd keeps the bucket of a snapshot that it was restored from, and never updates it. Using that copy would
        // bring back deleted keys and old passwords.
        let Some((header, applied_index)) = self.stored_v2_header()? else { return Ok(None) };
        if self.reader().has_commits() {
            return Ok(None);
        }
        if applied_index.is_some() && applied_index != self.applied_index()? {
            return Ok(None);
        }
        Ok(Some(header))
    }

    /// Reads the v2 data into memory; `None` if etcd or an earlier release wrote the file.
    ///
    /// # Errors
    /// When the bucket is damaged.
    pub fn v2(&self) -> Result<Option<V2Changes>, ReadError> {
        self.v2_header()?.map(|header| self.with_v2_data(header)).transpose()
    }

    /// As [`Self::v2`], even if etcd has written to the file since.
    pub(crate) fn inherited_v2(&self) -> Result<Option<V2Changes>, ReadError> {
        self.stored_v2_header()?.map(|(header, _)| self.with_v2_data(header)).transpose()
    }

    fn stored_v2_header(&self) -> Result<Option<(V2Changes, Option<u64>)>, ReadError> {
        let Some(mut pairs) = self.reader().bucket(BUCKET.as_bytes())? else { return Ok(None) };
        let Some((key, value)) = pairs.next().transpose()? else {
            return Ok(Some((V2Changes::default(), None)));
        };
        if key != HEADER {
            return Err(self.damaged_v2(&key));
        }
        let Header { position, is_withheld, is_delta, applied_index } =
            Header::decode(&value[..]).map_err(|_| self.damaged_v2(&key))?;
        let changes = V2Changes { position, is_withheld, is_delta, ..V2Changes::default() };
        Ok(Some((changes, Some(applied_index))))
    }

    fn with_v2_data(&self, mut changes: V2Changes) -> Result<V2Changes, ReadError> {
        for pair in self.reader().bucket(BUCKET.as_bytes())?.into_iter().flatten().skip(1) {
            let (key, value) = pair?;
            if key.starts_with(EVENT) {
                changes.events.push(value);
                continue;
            }
            if !key.starts_with(NODE) {
                return Err(self.damaged_v2(&key));
            }
            changes.nodes.push(StoredNode::decode(&value[..]).map_err(|_| self.damaged_v2(&key))?);
        }
        Ok(changes)
    }

    fn damaged_v2(&self, key: &[u8]) -> ReadError {
        let what = format!("cannot decode {} in bucket {BUCKET}", key.escape_ascii());
        ReadError::content(self.path(), what)
    }
}
