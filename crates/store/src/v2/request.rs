//! What can be asked of the tree that changes it.

use std::sync::Arc;

use super::ids::{Index, Moment};
use super::path::Path;

/// Bytes a write is taken to cost beside path and value, as for a v3 key.
const WRITE_FIXED_BYTES: u64 = 256;

/// A write, as it stands in the log. The tree has no clock: times come from whoever proposes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// When it is proposed.
    pub at: Moment,
    /// What to do.
    pub write: Write,
}

/// What to do with the tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    /// Put it there, in the place of a file if there is one.
    Set(Path, New),
    /// Put it there if nothing is.
    Create(Path, New),
    /// Put it into this directory, under a name that comes after all names given like this before.
    CreateInOrder(Path, New),
    /// Change what is there; of a directory only its end.
    Update(Path, New),
    /// Change the file that is there if it is as expected.
    CompareAndSwap(Path, Expected, New),
    /// Remove what is there.
    Delete(Path, Reach),
    /// Remove the file that is there if it is as expected.
    CompareAndDelete(Path, Expected),
    /// Remove what has come to its end by the time of the request, soonest first, but not more than so many
    /// nodes; a directory counts as one. Only the leader proposes that.
    Expire(u32),
}

/// What a write brings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct New {
    /// The value of a file.
    pub value: Arc<str>,
    /// A directory instead; does not count where something is only changed.
    pub directory: bool,
    /// When it goes by itself; `None` if it stays.
    pub expires: Option<Moment>,
    /// Only the end changes: the value stays, something has to be there, and nobody who watches is told.
    pub refresh: bool,
}

/// What a file has to be like; parts that are absent do not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Expected {
    /// Its value; never empty, as an empty one cannot be asked for.
    pub value: Option<Arc<str>>,
    /// The last write to it.
    pub modified: Option<Index>,
}

impl Expected {
    /// Reads etcd's parameters, in which an empty value and an index of 0 stand for nothing.
    pub fn from_parameters(prev_value: &str, prev_index: u64) -> Self {
        Self {
            value: (!prev_value.is_empty()).then(|| prev_value.into()),
            modified: (prev_index != 0).then_some(Index(prev_index)),
        }
    }

    /// Whether anything will do.
    pub fn is_anything(&self) -> bool {
        self.value.is_none() && self.modified.is_none()
    }
}

/// How much a deletion may take away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// A file.
    File,
    /// A directory too, if it is empty.
    EmptyDirectory,
    /// Everything there and below.
    Subtree,
}

impl Write {
    /// What a PUT wants: `prev_exist` says what has to be there, if it was given.
    pub fn put(path: Path, prev_exist: Option<bool>, expected: Expected, new: New) -> Self {
        match prev_exist {
            Some(false) => Self::Create(path, New { refresh: false, ..new }),
            Some(true) if expected.is_anything() => Self::Update(path, new),
            None if expected.is_anything() => Self::Set(path, new),
            _ => Self::CompareAndSwap(path, expected, new),
        }
    }

    /// What a DELETE wants.
    pub fn delete(path: Path, expected: Expected, dir: bool, recursive: bool) -> Self {
        match (dir, recursive) {
            _ if !expected.is_anything() => Self::CompareAndDelete(path, expected),
            (_, true) => Self::Delete(path, Reach::Subtree),
            (true, false) => Self::Delete(path, Reach::EmptyDirectory),
            (false, false) => Self::Delete(path, Reach::File),
        }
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
    pub(super) fn created_directories(&self) -> impl Iterator<Item = &str> {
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

    /// Whether it may need more room than before.
    pub(crate) fn takes_space(&self) -> bool {
        self.cost() > 0
    }
}
