//! Write requests of the v2 API.

use std::sync::Arc;

use super::ids::{Index, UnixNanos};
use super::path::Path;

/// Bytes a write is taken to cost beside path and value, as for a v3 key.
const WRITE_FIXED_BYTES: u64 = 256;

/// A v2 write as stored in the raft log. The tree has no clock, so the proposer supplies all times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// When the write was proposed.
    pub at: UnixNanos,
    /// The operation to apply.
    pub write: Write,
}

/// A write operation on the v2 tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Create the node, replacing an existing file.
    Set(Path, New),
    /// Create the node, unless it exists.
    Create(Path, New),
    /// Create a node in this directory, with a generated name that sorts after all earlier generated names.
    CreateInOrder(Path, New),
    /// Change an existing node. For a directory, only the TTL can change.
    Update(Path, New),
    /// Change an existing file if the comparison succeeds.
    CompareAndSwap(Path, Expected, New),
    /// Delete a node.
    Delete(Path, DeleteScope),
    /// Delete a file if the comparison succeeds.
    CompareAndDelete(Path, Expected),
    /// Delete at most this many nodes that have expired by the request's time, earliest first; a directory counts as
    /// one. Only the leader proposes this.
    Expire(u32),
}

/// The content and TTL that a write sets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct New {
    /// The value of a file.
    pub value: Arc<str>,
    /// Create a directory instead of a file. Ignored by updates.
    pub directory: bool,
    /// When the node expires; `None` for no TTL.
    pub expires: Option<UnixNanos>,
    /// Only refresh the TTL: the node must exist, its value is kept, and watchers are not notified.
    pub refresh: bool,
}

/// The conditions of a compare-and-swap or compare-and-delete. Absent conditions are not checked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Expected {
    /// The expected value (`prevValue`). Never empty, because the API cannot express an empty one.
    pub value: Option<Arc<str>>,
    /// The expected index of the last write (`prevIndex`).
    pub modified: Option<Index>,
}

impl Expected {
    /// Converts etcd's parameters, where an empty value or an index of 0 means no condition.
    pub fn from_parameters(prev_value: &str, prev_index: u64) -> Self {
        Self {
            value: (!prev_value.is_empty()).then(|| prev_value.into()),
            modified: (prev_index != 0).then_some(Index(prev_index)),
        }
    }

    /// Whether there are no conditions.
    pub fn is_anything(&self) -> bool {
        self.value.is_none() && self.modified.is_none()
    }
}

/// What a deletion is allowed to remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeleteScope {
    /// A file.
    File,
    /// A file or an empty directory.
    EmptyDirectory,
    /// The node and all its descendants.
    Subtree,
}

impl Write {
    /// The write for a PUT request. `prev_exist` is its `prevExist` parameter, if given.
    pub fn put(path: Path, prev_exist: Option<bool>, expected: Expected, new: New) -> Self {
        match prev_exist {
            Some(false) => Self::Create(path, New { refresh: false, ..new }),
            Some(true) if expected.is_anything() => Self::Update(path, new),
            None if expected.is_anything() => Self::Set(path, new),
            _ => Self::CompareAndSwap(path, expected, new),
        }
    }

    /// The write for a DELETE request.
    pub fn delete(path: Path, expected: Expected, dir: bool, recursive: bool) -> Self {
        if !expected.is_anything() {
            return Self::CompareAndDelete(path, expected);
        }
        if recursive {
            return Self::Delete(path, DeleteScope::Subtree);
        }
        if dir {
            return Self::Delete(path, DeleteScope::EmptyDirectory);
        }
        Self::Delete(path, DeleteScope::File)
    }

    /// Bytes it may add, for the quota check before it is proposed; 0 for what only removes.
    pub fn cost(&self) -> u64 {
        match self {
            Self::Set(path, new)
            | Self::Create(path, new)
            | Self::CreateInOrder(path, new)
            | Self::Update(path, new)
            | Self::CompareAndSwap(path, _, new) => {
                WRITE_FIXED_BYTES + (path.as_str().len() + new.value.len()) as u64
            }
            Self::Delete(..) | Self::CompareAndDelete(..) | Self::Expire(_) => 0,
        }
    }

    /// The directories that the write creates where they are missing, deepest first.
    pub(crate) fn created_directories(&self) -> impl Iterator<Item = &str> {
        let (path, is_directory) = match self {
            Self::Set(path, _) | Self::Create(path, _) => (path.as_str(), false),
            Self::CreateInOrder(path, _) => (path.as_str(), true),
            _ => ("", false),
        };
        let above = path.rmatch_indices('/').map(move |(end, _)| &path[..end]);
        is_directory.then_some(path).into_iter().chain(above).filter(|path| !path.is_empty())
    }

    /// Bytes of the directories that the write creates if none of them exists. Each directory
    /// stores its whole path, so this grows with the product of length and depth.
    pub fn directory_bytes_max(&self) -> usize {
        self.created_directories().map(str::len).sum()
    }

    /// Whether the write can increase the store's size.
    pub(crate) fn takes_space(&self) -> bool {
        self.cost() > 0
    }
}
