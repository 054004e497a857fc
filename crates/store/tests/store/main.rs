//! Tests of the store's public API, in one binary to save build time.

#![allow(clippy::unwrap_used, reason = "a panic fails the test")]

mod auth;
mod cold_reads;
mod commands;
mod common;
mod compaction;
mod concurrent;
mod deletions;
mod hashes;
mod large;
mod limits;
mod model;
mod permissions;
mod responses;
mod v2;
