//! Quorate's Diagnostics service: what fills the store, and who loads the member (docs/design/formats/diagnostics.md).
//!
//! Every call is answered from this member's own state, so it works without a quorum.

mod largest;
mod scan;
mod tally;
mod top;
mod usage;
mod usage_v2;

pub use largest::largest_prefixes;
pub use top::top;
pub use usage::{usage, usage_of_all};
pub use usage_v2::{usage_v2, usage_v2_of_all};
