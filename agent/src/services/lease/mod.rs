//! The Lease service, and the leader's part in it: deadlines.
//!
//! Leases live in the replicated store; their deadlines are in the leader's
//! [`Lessor`](crate::member::execute::lessor::Lessor). A keep-alive is logged only if its lease has a checkpoint.

mod grant;
mod keep_alive;
mod list;
pub mod peer;
mod revoke;
mod time_to_live;

pub use grant::{grant, settle};
pub use keep_alive::keep_alive;
pub use list::leases;
pub use revoke::revoke;
pub use time_to_live::time_to_live;
