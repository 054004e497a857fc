//! The server: all code of the `quorate` binary.
//!
//! This crate serves clients, expires leases, schedules compaction, and starts and stops the components.
//! Storage and consensus are in the crates below it. Nothing here may change replicated state except by
//! proposing a command.
//!
//! A layer uses only those above it; `cargo xtask lint` refuses an import that points the other way.
//!
//! | layer | |
//! |---|---|
//! | [`config`], [`logging`] | configuration; non-blocking logging |
//! | [`metrics`] | counters |
//! | [`member`] | state shared by all services: node, store, quota, lease deadlines, auth |
//! | [`services`], [`background`] | client APIs; background tasks |
//! | [`routes`] | which request goes to which service |
//! | [`process`], [`admin`] | signals and systemd; the operator's socket |
//! | [`roles`] | the roles of a process, such as member or proxy |
//! | [`cli`] | command-line parsing |

// Calls are async functions in async functions: layouts nest deeper than the default allows.
#![recursion_limit = "256"]
#![allow(
    clippy::disallowed_methods,
    reason = "only the layers marked below must use the `host` crate"
)]

pub mod admin;
#[cfg_attr(not(test), warn(clippy::disallowed_methods))]
pub mod background;
pub mod cli;
pub mod config;
pub mod logging;
#[cfg_attr(not(test), warn(clippy::disallowed_methods))]
pub mod member;
pub mod metrics;
pub mod process;
pub mod roles;
pub mod routes;
pub mod services;

#[cfg(test)]
mod tests;
