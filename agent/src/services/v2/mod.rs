//! The v2 API: its keys, read from the store, written through the log and waited for.
//!
//! Errors are the tree's own. What only the cluster can have against a request, as that it does not answer in
//! time, is told under the number that etcd has for everything else.

mod access;
pub mod auth;
mod read;
mod watch;
mod write;

pub use access::{Permission, Principal, may_change_members};
pub use read::{Read, get};
pub use watch::Watching;
pub use write::{event_json, write};

use store::v2::Index;

/// A successful answer.
pub struct Answer {
    /// Something is there now that was not.
    pub is_creation: bool,
    /// The tree's index.
    pub index: Index,
    /// The event, as JSON.
    pub json: bytes::Bytes,
}
