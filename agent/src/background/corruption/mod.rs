//! Corruption checks: the leader compares the members' data repeatedly, and each member does so before
//! serving.
//!
//! Members that applied the same commands have the same HashKV at the same revision and compaction. On a
//! mismatch, the majority of voters is taken as correct, and each member that differs gets a CORRUPT alarm.
//! Such a member rejects KV and lease requests, gives up leadership, and campaigns only if no other member
//! is elected; the others keep serving. Without a majority the alarm applies to the whole cluster, and all
//! members reject requests (decision 0010).
//!
//! The v2 keys have a hash of their own, at a v2 index, which every check compares in the same way.
//!
//! - [`majority`]: which members are right, from their hashes
//! - [`peer_hash`]: how members ask each other for a hash
//! - [`comparison`]: one comparison with all members
//! - [`periodic`], [`after_compaction`], [`before_serving`]: when a comparison runs

mod after_compaction;
mod ask_all;
mod before_serving;
mod comparison;
mod majority;
mod peer_hash;
mod periodic;

pub use after_compaction::run as run_at_compactions;
pub use before_serving::{HashMismatch, check as check_before_serving};
pub use peer_hash::PeerHasher;
pub use periodic::run as run_periodic;
