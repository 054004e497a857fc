//! The `Store`, its parts and the lock around it. The `budget`, `lessor` and `pins` modules hold state that is local to
//! this member and not replicated.

pub(crate) mod alarm;
pub(crate) mod auth;
pub(crate) mod budget;
mod compact;
pub(crate) mod lease;
pub(crate) mod lease_checkpoint;
mod ledger;
pub(crate) mod lessor;
pub(crate) mod limits;
pub(crate) mod loader;
pub(crate) mod pins;
pub(crate) mod prefix_counters;
pub(crate) mod row_lengths;
pub(crate) mod shared;
mod skipped;
pub(crate) mod store;
pub(crate) mod usage;
pub(crate) mod v2;
