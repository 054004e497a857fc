//! The result of a v2 write, used for its response, the event history and watchers.

use super::ids::{Index, UnixNanos};
use super::node::Node;
use super::path::Path;

/// The kinds of writes, with their numbers in stored events; these are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Action {
    /// Wrote a node, whether or not it existed.
    Set = 1,
    /// Created a node that did not exist.
    Create = 2,
    /// Changed an existing node.
    Update = 3,
    /// Changed a node after a successful comparison.
    CompareAndSwap = 4,
    /// Deleted a node.
    Delete = 5,
    /// Deleted a node after a successful comparison.
    CompareAndDelete = 6,
    /// Deleted a node whose TTL had expired.
    Expire = 7,
}

impl Action {
    const ALL: [Self; 7] = [
        Self::Set,
        Self::Create,
        Self::Update,
        Self::CompareAndSwap,
        Self::Delete,
        Self::CompareAndDelete,
        Self::Expire,
    ];

    pub(super) fn from_byte(byte: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|action| *action as u8 == byte)
    }

    /// The value of the `action` field in responses.
    pub fn word(self) -> &'static str {
        match self {
            Self::Set => "set",
            Self::Create => "create",
            Self::Update => "update",
            Self::CompareAndSwap => "compareAndSwap",
            Self::Delete => "delete",
            Self::CompareAndDelete => "compareAndDelete",
            Self::Expire => "expire",
        }
    }

    /// Whether the action deletes the node.
    pub fn removes(self) -> bool {
        matches!(self, Self::Delete | Self::CompareAndDelete | Self::Expire)
    }
}

/// One successful write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The action that caused the event.
    pub action: Action,
    /// The path of the affected node.
    pub path: Path,
    /// The node after the write; `modified` is the index of this write. A deleted node has an empty value and no expiry
    /// time.
    pub node: Node,
    /// The node before the write, if it existed.
    pub previous: Option<Node>,
    /// Only the TTL was refreshed, so watchers are not notified.
    pub is_refresh: bool,
    /// When the write was proposed. The remaining TTL in responses is computed from this time.
    pub at: UnixNanos,
}

impl Event {
    /// The tree's index after the write.
    pub fn index(&self) -> Index {
        self.node.modified
    }

    /// Whether the write created a node, for which etcd responds with HTTP 201.
    pub fn is_creation(&self) -> bool {
        self.previous.is_none() && matches!(self.action, Action::Set | Action::Create)
    }

    /// Whether a watch on `place` receives this event: a write to `place`, a write to a non-hidden descendant if
    /// `recursive`, or the deletion of an ancestor directory.
    pub fn concerns(&self, place: &Path, recursive: bool) -> bool {
        !self.is_refresh
            && (self.path == *place
                || (recursive && self.path.is_below(place) && !self.path.is_hidden_from(place))
                || self.removes_above(place))
    }

    /// Whether the event deleted an ancestor directory of `place`.
    pub(crate) fn removes_above(&self, place: &Path) -> bool {
        self.action.removes() && self.node.is_directory() && place.is_below(&self.path)
    }

    /// Approximate memory use. Counts paths and values in full, because the tree shares them only until the node is
    /// overwritten or deleted.
    pub(crate) fn bytes(&self) -> usize {
        let value = |node: &Node| node.value().map_or(0, |value| value.len());
        EVENT_FIXED_BYTES
            + self.path.as_str().len()
            + value(&self.node)
            + self.previous.as_ref().map_or(0, value)
    }
}

/// Overhead per event besides paths and values. Must be equal on all members, because it determines the length of the
/// replicated history.
const EVENT_FIXED_BYTES: usize = 256;
