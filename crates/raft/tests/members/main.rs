//! Integration tests with members on loopback, through the crate's public API. They share one binary because each
//! binary takes ten seconds to build.

#![allow(clippy::disallowed_methods, reason = "these tests run on the real host")]
#![recursion_limit = "256"]

mod back_pressure;
mod cluster;
mod common;
mod cuts;
mod joining;
mod outage;
mod pinning;
mod removal;
mod scale_in;
mod short_log;
mod snapshot_churn;
mod stalled_disk;
mod tls;
