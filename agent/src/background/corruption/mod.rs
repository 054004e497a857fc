//! Whether all members hold the same: compared again and again by the leader, and by each member
//! before it serves.
//!
//! Two members that have applied the same commands have the same HashKV at the same revision and
//! compaction. When they have not, the majority of the voters is right, and each member outside it is
//! named in an alarm CORRUPT: it refuses keys and leases, leads no longer and stands for election only
//! when nobody else is elected, while the others go on. Without a majority the alarm names nobody and
//! everybody refuses (decision 0010).
//!
//! - [`majority`]: which members are right, from their hashes
//! - [`peer_hash`]: how members ask each other for a hash
//! - [`comparison`]: one comparison with all members
//! - [`periodic`], [`after_compaction`], [`before_serving`]: when a comparison runs
//! - [`corrupt_member`]: what the alarm means for the member that it names

mod after_compaction;
mod ask_all;
mod before_serving;
mod comparison;
mod corrupt_member;
mod majority;
mod peer_hash;
mod periodic;

pub use after_compaction::run as run_at_compactions;
pub use before_serving::{Differs, check as check_before_serving};
pub use corrupt_member::run as run_fence;
pub use peer_hash::Hashing;
pub use periodic::run as run_periodic;
