//! A node of the v2 tree.

use std::sync::Arc;

use super::ids::{Index, UnixNanos};

/// A file or a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// A file with its value.
    File(Arc<str>),
    /// A directory.
    Directory,
}

/// A node of the tree, without its path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// The file's value, or the marker for a directory.
    pub content: Content,
    /// Index of the write that created the node.
    pub created: Index,
    /// Index of the last write to the node; for a directory, the write that created it.
    pub modified: Index,
    /// When the node and all its descendants expire.
    pub expires: Option<UnixNanos>,
}

impl Node {
    /// The root directory, which always exists and has index 0.
    pub(crate) const ROOT: Self =
        Self { content: Content::Directory, created: Index(0), modified: Index(0), expires: None };

    /// The value; `None` for a directory.
    pub fn value(&self) -> Option<&Arc<str>> {
        match &self.content {
            Content::File(value) => Some(value),
            Content::Directory => None,
        }
    }

    /// Whether the node is a directory.
    pub fn is_directory(&self) -> bool {
        self.content == Content::Directory
    }
}
