//! The v2 tree: nodes, their expiry times, and lookup by path.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use super::digest::Digest;
use super::history::History;
use crate::model::v2::{
    Error, ErrorCode, Event, Index, Malformed, Node, Path, UnixNanos, Write, cost,
};
use crate::state::prefix_counters::PrefixCounters;
use crate::state::usage::KeyUsage;

/// All v2 keys and the most recent events. The root always exists and is not stored in `nodes`.
#[derive(Debug, Default, PartialEq)]
pub struct Tree {
    /// A directory comes right before everything below it.
    nodes: BTreeMap<Path, Node>,
    /// Nodes with a TTL, earliest expiry first.
    ends: BTreeSet<(UnixNanos, Path)>,
    pub(super) history: History,
    bytes: u64,
    pub(super) digest: Digest,
    /// The v2 share of the usage of each limited prefix.
    pub(crate) prefixes: PrefixCounters,
}

impl Tree {
    /// Counts the successful writes so far.
    pub fn index(&self) -> Index {
        self.history.last()
    }

    /// The hash of all nodes as of `index`; `None` if that index is in the future or no longer remembered.
    pub fn hash_at(&self, index: Index) -> Option<u32> {
        if index == self.index() { Some(self.digest.current) } else { self.digest.earlier(index) }
    }

    /// All nodes except the root, hidden ones included, in path order.
    pub fn nodes(&self) -> impl Iterator<Item = (&Path, &Node)> {
        self.nodes.iter()
    }

    /// The events that are kept, oldest first.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = &Arc<Event>> {
        self.history.iter()
    }

    /// Files and directories, the root not counted.
    pub fn nodes_total(&self) -> usize {
        self.nodes.len()
    }

    /// Bytes of all nodes, for the quota; the same on every member.
    pub fn bytes_in_use(&self) -> u64 {
        self.bytes
    }

    /// The nodes at and below `top` in path order, hidden ones included, beginning at `from`.
    pub fn usage<'a>(
        &'a self,
        top: &'a Path,
        from: Path,
    ) -> impl Iterator<Item = (&'a Path, &'a Node, KeyUsage<'a>)> {
        let nodes = self.nodes_from(Bound::Included(from));
        nodes.take_while(move |(path, _)| *path == top || path.is_below(top)).map(|(path, node)| {
            let usage = KeyUsage {
                key: path.as_str().as_bytes(),
                live_bytes: cost(path, node),
                revisions: 1,
                is_leased: node.expires.is_some(),
                ..KeyUsage::default()
            };
            (path, node, usage)
        })
    }

    /// The earliest expiry time of any node. The leader must then propose the deletion.
    pub fn next_expiry(&self) -> Option<UnixNanos> {
        self.ends.first().map(|(end, _)| *end)
    }

    /// The node with the earliest expiry time, if it has expired by `now`.
    pub(super) fn first_expired(&self, now: UnixNanos) -> Option<Path> {
        self.ends.first().filter(|(end, _)| *end <= now).map(|(_, path)| path.clone())
    }

    /// The first event at or after `since` that matches a watch on `path`; `None` if there is none yet.
    ///
    /// # Errors
    /// `EventIndexCleared` when events from `since` on are no longer kept.
    pub fn event_since(
        &self,
        path: &Path,
        recursive: bool,
        since: Index,
    ) -> Result<Option<Arc<Event>>, Error> {
        self.history.find(path, recursive, since)
    }

    /// Looks up the node at `path`.
    ///
    /// # Errors
    /// `NotADirectory` if an ancestor is a file, otherwise `KeyNotFound`. The cause is the path at which the lookup
    /// stopped.
    pub(super) fn find(&self, path: &Path) -> Result<&Node, Error> {
        if path.is_root() {
            return Ok(&Node::ROOT);
        }
        self.nodes.get(path).ok_or_else(|| self.missing(path))
    }

    /// Whether there is a node.
    pub fn contains(&self, path: &Path) -> bool {
        path.is_root() || self.nodes.contains_key(path)
    }

    /// Bytes of the paths of the directories that `write` would create now.
    pub fn missing_directory_bytes(&self, write: &Write) -> usize {
        let is_missing = |path: &&str| {
            Path::from_stored((*path).into()).is_some_and(|path| !self.contains(&path))
        };
        write.created_directories().take_while(is_missing).map(str::len).sum()
    }

    /// Whether `path` is a directory, which may take long to read.
    pub fn is_directory(&self, path: &Path) -> bool {
        self.find(path).is_ok_and(Node::is_directory)
    }

    fn missing(&self, path: &Path) -> Error {
        let mut nearest = path.clone();
        while let Some(above) = nearest.parent() {
            let step = nearest;
            nearest = above;
            match self.nodes.get(&nearest) {
                Some(node) if !node.is_directory() => {
                    return self.error(ErrorCode::NotADirectory, nearest.as_str());
                }
                None if !nearest.is_root() => {}
                _ => return self.error(ErrorCode::KeyNotFound, step.as_str()),
            }
        }
        self.error(ErrorCode::KeyNotFound, path.as_str())
    }

    /// Loads a stored node.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn load_node(&mut self, path: &str, node: &[u8]) -> Result<(), Malformed> {
        let path = Path::from_stored(path.into()).ok_or(Malformed::PATH)?;
        self.put(path, Node::from_bytes(node)?);
        Ok(())
    }

    /// Loads a stored event. Events must be loaded in index order.
    ///
    /// # Errors
    /// When it is damaged, or one before it is missing.
    pub fn load_event(&mut self, event: &[u8]) -> Result<(), Malformed> {
        let event = Event::from_bytes(event)?;
        if i64::try_from(event.index().0).is_err() {
            return Err(Malformed::INDEX);
        }
        if self.events().next().is_some() && event.index() != self.index().next() {
            return Err(Malformed::GAP);
        }
        self.history.push(Arc::new(event));
        Ok(())
    }

    pub(super) fn error(&self, code: ErrorCode, cause: &str) -> Error {
        Error::new(code, cause, self.index())
    }

    /// Iterates over the nodes in path order, starting at `from`.
    pub(super) fn nodes_from(&self, from: Bound<Path>) -> impl Iterator<Item = (&Path, &Node)> {
        self.nodes.range((from, Bound::Unbounded))
    }

    /// Whether nothing is in a directory.
    pub(super) fn is_empty(&self, directory: &Path) -> bool {
        let next = self.nodes_from(Bound::Excluded(directory.clone())).next();
        next.is_none_or(|(path, _)| !path.is_below(directory))
    }

    /// Inserts a node, replacing any node at `path`. Records no event and creates no parent directory.
    pub fn put(&mut self, path: Path, node: Node) {
        self.digest.add(&path, &node);
        let end = node.expires;
        self.bytes += cost(&path, &node);
        if !path.is_auth_record() {
            self.prefixes.record(path.as_str().as_bytes(), None, Some(cost(&path, &node)));
        }
        if let Some(before) = self.nodes.insert(path.clone(), node) {
            self.forget(path.clone(), &before);
        }
        if let Some(end) = end {
            self.ends.insert((end, path));
        }
    }

    /// Removes a node and all its descendants, and returns their paths.
    pub(super) fn take(&mut self, path: &Path) -> Vec<Path> {
        let nodes = self.nodes_from(Bound::Included(path.clone()));
        let gone =
            nodes.map(|(node, _)| node).take_while(|node| *node == path || node.is_below(path));
        let gone: Vec<Path> = gone.cloned().collect();
        for path in &gone {
            if let Some(node) = self.nodes.remove(path) {
                self.forget(path.clone(), &node);
            }
        }
        gone
    }

    /// Removes a deleted or replaced node from the size total, the hash and the expiry index.
    fn forget(&mut self, path: Path, node: &Node) {
        self.digest.remove(&path, node);
        self.bytes -= cost(&path, node);
        if !path.is_auth_record() {
            self.prefixes.record(path.as_str().as_bytes(), Some(cost(&path, node)), None);
        }
        if let Some(end) = node.expires {
            self.ends.remove(&(end, path));
        }
    }
}
