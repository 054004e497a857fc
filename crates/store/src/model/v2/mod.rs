//! The requests, nodes, events and errors of the v2 API, and their encoding in the raft log and the database.

mod applied;
mod encoding;
mod error;
mod event;
mod ids;
mod node;
mod path;
mod request;

pub use applied::Applied;
pub(crate) use applied::cost;
pub use encoding::Malformed;
pub use error::{Error, ErrorCode};
pub use event::{Action, Event};
pub use ids::{Index, UnixNanos};
pub use node::{Content, Node};
pub(crate) use path::AUTH_DIRECTORY;
pub use path::Path;
pub use request::{DeleteScope, Expected, New, Request, Write};
