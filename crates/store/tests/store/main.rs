//! The store as whoever uses the crate sees it. One program: each takes as long to build as all of them.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on ends")]

mod auth;
mod commands;
mod common;
mod compaction;
mod concurrent;
mod hashes;
mod large;
mod model;
mod permissions;
mod responses;
mod v2;
