//! The effects of a v2 write, and the bytes that a node counts towards the quota.

use std::sync::Arc;

use super::event::Event;
use super::ids::Index;
use super::node::Node;
use super::path::Path;

/// The effects of one write, for the database and for watchers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The write.
    pub event: Arc<Event>,
    /// The nodes written, including parent directories that were created implicitly.
    pub written: Vec<(Path, Node)>,
    /// Nodes that are gone, in order of path.
    pub removed: Vec<Path>,
    /// Events before this one are no longer kept.
    pub events_from: Index,
}

impl Applied {
    /// Rows of the database that it writes or removes, that of the event included.
    pub fn rows(&self) -> usize {
        self.written.len() + self.removed.len() + 1
    }

    /// Bytes that go to the database, about.
    pub fn bytes(&self) -> usize {
        let written = self.written.iter().map(|(path, node)| cost(path, node) as usize);
        self.event.bytes() + written.sum::<usize>()
    }
}

/// Bytes a node costs beside path and value.
const NODE_FIXED_BYTES: u64 = 32;

/// Bytes that a stored node counts towards the quota.
pub(crate) fn cost(path: &Path, node: &Node) -> u64 {
    let value_bytes = node.value().map_or(0, |value| value.len());
    NODE_FIXED_BYTES + (path.as_str().len() + value_bytes) as u64
}
