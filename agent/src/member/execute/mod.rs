//! The state with which requests are executed: lease deadlines, and the watchers of both APIs.

pub(crate) mod busy_poll;
pub(crate) mod lessor;
pub mod v2;
pub mod watch;
