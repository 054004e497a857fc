//! Client connections: sockets, TLS, HTTP/1 and HTTP/2, and the threads that serve them.
//!
//! Requests go to a [`listener::Service`]; this crate does not depend on the member's internals.

mod activity;
pub mod admission;
pub mod backlog;
mod bind;
pub mod cadence;
mod detect;
pub mod early;
mod http1;
mod http1_timeouts;
pub mod http2;
pub mod listener;
pub mod open_files;
mod rejections;
pub mod rpc;
pub mod scheduling;
pub mod shedding;
pub mod socket;
pub mod tcp;
pub mod threads;
pub mod unix_socket;
