//! The v2 API: its keys, read from the store, written through the log and waited for.
//!
//! Errors are those of the v2 store. Cluster errors, such as timeouts, use etcd's catch-all code
//! `RaftInternal`.

mod access;
pub mod auth;
mod first_index;
mod read;
mod watch;
mod write;

pub use access::{
    Permission, Principal, ReadScope, RequestedKeys, before_hidden_name, controls_members,
    may_change_members, needs_v2_root,
};
pub use first_index::reported_index;
pub use read::{Read, get};
pub use watch::Watching;
pub use write::{event_json, write};

use store::v2::{Index, Path};

/// A successful answer.
pub struct Answer {
    /// The request created a node.
    pub is_creation: bool,
    /// The tree's index.
    pub index: Index,
    /// The node that a write changed. The server chooses its name for an in-order key.
    pub path: Option<Path>,
    /// The event, as JSON.
    pub json: bytes::Bytes,
}
