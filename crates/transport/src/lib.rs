//! Client connections: sockets, TLS, HTTP/1 and HTTP/2, and the threads that serve them.
//!
//! What is served is a [`listener::Service`]; nothing here knows a member.

mod activity;
pub mod backlog;
mod bind;
pub mod cadence;
mod detect;
mod http1;
mod http1_timeouts;
pub mod http2;
pub mod listener;
pub mod open_files;
pub mod rpc;
pub mod scheduling;
pub mod socket;
pub mod threads;
pub mod unix_socket;
