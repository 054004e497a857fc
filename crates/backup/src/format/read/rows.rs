//! The versions of keys in the bucket `key`.

use std::path::{Path, PathBuf};

use bolt::Bucket;
use store::{Record, RecordView, Revision, RowKind};

use super::ReadError;
use crate::format::records::parse_revision;

/// One version of one key, as our store has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Row {
    /// A write or a deletion.
    Version {
        /// The row's position in the history.
        revision: Revision,
        /// Put or tombstone.
        kind: RowKind,
        /// The encoded `mvccpb.KeyValue`.
        record: Vec<u8>,
    },
    /// Nothing but a revision: `etcdutl snapshot restore --bump-revision` leaves one.
    Mark(i64),
}

impl Row {
    /// The revision that clients see.
    pub fn main_revision(&self) -> i64 {
        match self {
            Self::Version { revision, .. } => revision.main,
            Self::Mark(revision) => *revision,
        }
    }
}

/// The rows of a file in order of revision. It ends after the first error.
pub struct Rows<'a> {
    path: PathBuf,
    pairs: Option<Bucket<'a>>,
    last: Revision,
}

impl<'a> Rows<'a> {
    pub(super) fn new(path: &Path, pairs: Option<Bucket<'a>>) -> Self {
        Self { path: path.to_owned(), pairs, last: Revision::default() }
    }

    fn row(&mut self, key: &[u8], value: Vec<u8>) -> Result<Row, ReadError> {
        let damaged = |what: &str| {
            let what = format!("row {} in bucket \"key\" {what}", key.escape_ascii());
            Err(ReadError::content(&self.path, what))
        };
        let Some((revision, is_deletion)) =
            parse_revision(key).filter(|(it, _)| it.sub <= u32::MAX.into())
        else {
            return damaged("is not named by a valid revision");
        };
        if revision <= self.last {
            return damaged("is out of order");
        }
        self.last = revision;
        if value.is_empty() && !is_deletion {
            return Ok(Row::Mark(revision.main));
        }
        let Ok(view) = RecordView::parse(&value) else {
            return damaged("cannot be decoded as a key-value pair");
        };
        if view.key.is_empty() {
            return damaged("has no key");
        }
        if is_deletion {
            let record = Record::tombstone(view.key, revision.main).as_bytes().to_vec();
            return Ok(Row::Version { revision, kind: RowKind::Delete, record });
        }
        if view.mod_revision != revision.main {
            return damaged("contains a write of another revision");
        }
        Ok(Row::Version { revision, kind: RowKind::Put, record: value })
    }
}

impl Iterator for Rows<'_> {
    type Item = Result<Row, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        let row = match self.pairs.as_mut()?.next()? {
            Ok((key, value)) => self.row(&key, value),
            Err(error) => Err(error.into()),
        };
        if row.is_err() {
            self.pairs = None;
        }
        Some(row)
    }
}
