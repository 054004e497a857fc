//! v2 keys, users and roles in backups. Users and roles are hidden nodes of the same tree, so they need no code here.
//!
//! - [`bucket`]: the additional bucket of a snapshot file
//! - [`nodes`]: the same data in plain form
//! - [`state`]: the tree that a restore builds from a snapshot and its incremental backups

mod bucket;
mod nodes;
mod state;
#[cfg(test)]
mod tests;

use api::v2_backup::V2Position;
use prost::Message;
use store::v2::Event;

pub use bucket::V2Scope;
pub(crate) use bucket::{BUCKET, write};
pub use nodes::V2Node;
pub(crate) use state::V2State;
pub use state::V2Summary;

/// The v2 data of a snapshot or of an incremental backup.
#[derive(Clone, PartialEq, Message)]
pub struct V2Changes {
    /// The position after these changes.
    #[prost(message, required, tag = "1")]
    pub position: V2Position,
    /// The member withheld all v2 data, because v2 authentication is on and the caller lacked the v2 root role.
    #[prost(bool, tag = "2")]
    pub is_withheld: bool,
    /// `events` continue the previous backup. Otherwise `nodes` are the whole tree, and `events` are its history.
    #[prost(bool, tag = "3")]
    pub is_delta: bool,
    #[prost(message, repeated, tag = "4")]
    pub(crate) nodes: Vec<StoredNode>,
    /// Encoded as in docs/design/formats/command.md.
    #[prost(bytes = "vec", repeated, tag = "5")]
    pub(crate) events: Vec<Vec<u8>>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct StoredNode {
    #[prost(string, tag = "1")]
    pub path: String,
    /// Encoded as in docs/design/formats/command.md.
    #[prost(bytes = "vec", tag = "2")]
    pub node: Vec<u8>,
}

/// Why a snapshot or backup lacks the v2 data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum V2Gap {
    /// The caller was not allowed to read it.
    Withheld,
    /// The server does not put it into snapshots.
    Unsupported,
}

impl V2Gap {
    /// The gap in `changes`, which are `None` if the server sent none.
    pub fn of(changes: Option<&V2Changes>) -> Option<Self> {
        match changes {
            None => Some(Self::Unsupported),
            Some(changes) => changes.is_withheld.then_some(Self::Withheld),
        }
    }

    /// What an existing snapshot or backup lacks, and why.
    pub fn missing(self) -> &'static str {
        match self {
            Self::Withheld => {
                "v2 keys and v2 users are not included: the backup was taken without the v2 root role (--v2-user)"
            }
            Self::Unsupported => {
                "v2 keys and v2 users are not included: snapshots of etcd and of earlier releases have none"
            }
        }
    }

    /// The line for a command that has saved such a snapshot or backup.
    pub fn warning(self) -> &'static str {
        match self {
            Self::Withheld => {
                "warning: v2 keys and v2 users are not included: v2 authentication is on; pass --v2-user with a v2 \
                 user that has the root role"
            }
            Self::Unsupported => {
                "note: v2 keys and v2 users, if there are any, are not included: etcd leaves them \
                 out of snapshots"
            }
        }
    }
}

/// The position right after `event`.
pub fn position_of(event: &Event) -> V2Position {
    V2Position { index: event.index().0, time_ns: event.at.0 }
}
