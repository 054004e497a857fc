//! Reads of the v2 tree.

use std::ops::Bound;

use super::tree::Tree;
use crate::model::v2::{Error, Index, Node, Path, UnixNanos};

/// The result of a v2 read: the requested node and its listed descendants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// The node itself, then those below it that are not hidden, each after the directory it is in. Names
    /// and values are shared with the tree.
    pub nodes: Vec<(Path, Node)>,
    /// The tree's index.
    pub index: Index,
    /// The time of the read, from which remaining TTLs are computed.
    pub at: UnixNanos,
}

impl Tree {
    /// Reads a node. For a directory, also lists its children, or all descendants if `recursive`, always sorted by
    /// name. Remaining TTLs are computed from `now`.
    ///
    /// # Errors
    /// `KeyNotFound`, and `NotADirectory` when an ancestor of `path` is a file.
    pub fn get(&self, path: &Path, recursive: bool, now: UnixNanos) -> Result<Listing, Error> {
        let node = self.find(path)?;
        let mut nodes = vec![(path.clone(), node.clone())];
        let mut next = node.is_directory().then(|| Bound::Excluded(path.clone()));
        while let Some(from) = next {
            let skipped = self.list(path, recursive, from, &mut nodes);
            next = skipped.map(|skipped| Bound::Included(skipped.end()));
        }
        Ok(Listing { nodes, index: self.index(), at: now })
    }

    /// Lists nodes below `top` until it reaches a directory whose contents must be skipped, and returns that directory.
    fn list(
        &self,
        top: &Path,
        recursive: bool,
        from: Bound<Path>,
        nodes: &mut Vec<(Path, Node)>,
    ) -> Option<Path> {
        for (path, node) in self.nodes_from(from).take_while(|(path, _)| path.is_below(top)) {
            let is_hidden = path.name().starts_with('_');
            if !is_hidden {
                nodes.push((path.clone(), node.clone()));
            }
            if node.is_directory() && (is_hidden || !recursive) {
                return Some(path.clone());
            }
        }
        None
    }
}
