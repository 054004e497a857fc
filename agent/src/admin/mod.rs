//! The admin socket: HTTP and JSON over a unix socket, for operating this member.
//!
//! The socket is served for the whole life of the process, even when no member is running. Only root and
//! the process's own user may connect. Handlers reach the store only through the same code as the client
//! services. docs/reference/admin.md describes every path.
//!
//! - [`Server`]: the socket, and the connections it takes
//! - [`Command`]: the other end, `quorate admin`

mod calls;
mod client;
mod command;
mod error;
mod limit_command;
mod request;
mod response;
mod routes;
mod server;
mod snapshot_file;
mod status;

pub use client::run;
#[cfg(test)]
pub(crate) use command::definition;
pub use command::{Command, Parsed, parse};
pub use server::Server;
pub(crate) use server::listen;
pub use status::status;
