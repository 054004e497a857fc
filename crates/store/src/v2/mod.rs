//! The keys of etcd's v2 API: a tree of files and directories beside the v3 keys, with an index of its
//! own.
//!
//! A part of the replicated state machine, so [`Tree`] is pure: the same [`Request`]s in the same order make the same
//! tree, events and errors on every member. Times come with the requests, and expired nodes are deleted when the leader
//! proposes it ([`Write::Expire`]).
//!
//! Entry points:
//!
//! - GET: [`Tree::get`] under [`SharedStore::read`](crate::SharedStore::read), then [`json::listing`].
//! - GET with `wait`: [`Hub::wait`] yields an event for [`json::event`]. A stream waits again from the next index.
//! - PUT, POST, DELETE: [`Write::put`], [`Write::CreateInOrder`] or [`Write::delete`], proposed as
//!   [`Op::V2`](crate::Op::V2). Render the reply with [`json::event`] or [`json::error`].
//! - After applying: [`Hub::applied`] for each [`Change::V2`](crate::Change::V2), [`Hub::replaced`] after a snapshot.
//! - Every half second on the leader: propose [`Write::Expire`] while [`Tree::next_end`] has passed.
//!
//! The contract is what etcd 3.4 does: the tests replay its responses.

pub mod auth_paths;
mod hub;
pub mod json;

pub use hub::{Hub, Wait};

pub use crate::model::v2::{
    Action, Applied, Content, DeleteScope, Error, ErrorCode, Event, Expected, Index, Malformed,
    New, Node, Path, Request, UnixNanos, Write,
};
pub use crate::state::v2::{Listing, Tree};
