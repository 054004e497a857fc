//! Proxies: processes that forward client traffic to a cluster without being members.
//!
//! They are stateless, so any number of them can be started and stopped at any time.

mod addresses;
mod attempts;
mod command;
mod forward;
pub mod gateway;
pub mod grpc;
pub mod http;
mod members;
mod process;
mod replay;
mod rotation;
mod socket;
#[cfg(test)]
mod tests;
mod upstream;

pub use self::command::Parsed;
