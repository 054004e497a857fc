//! A client of etcd-compatible servers: prepared request frames straight onto HTTP/2 streams, replies
//! looked at only as far as the caller needs.
//!
//! It knows nothing of what a member is made of. A member itself uses it only to ask another cluster who its
//! founders are.
//!
//! - [`Client`]: a cluster, by several endpoints; typed requests with time limits. What quoratectl speaks through.
//! - [`Channel`]: one connection to one endpoint; frames, as the load generator sends them.
//! - [`Credentials`]: certificates and a token. [`dns`]: the endpoints that a domain names.
//! - [`http1`]: plain HTTP requests to the same endpoints.

mod channel;
mod client;
mod connect;
mod credentials;
pub mod dns;
mod error;
mod fields;
mod frame;
pub mod http1;
mod keepalive;
mod method;
mod reply;
mod request;
mod status;
mod stream;

pub use channel::{Channel, block_on};
pub use client::Client;
pub use credentials::Credentials;
pub use error::{CallError, SetupError};
pub use fields::{Fields, Value};
pub use frame::{Frames, encode};
pub use keepalive::KeepAlive;
pub use method::Method;
pub use reply::{Keep, Reply, header_revision};
pub use request::{Answer, Request};
pub use stream::Stream;

/// The role by which `quoratectl migrate` marks its target. While it exists no lease expires there: an expiry
/// would take a revision that belongs to the source. A role, because it is replicated, takes no revision, and
/// only root may make one.
pub const MIGRATION_ROLE: &str = "quorate-migration";
