//! Compaction: the leader schedules auto-compaction, any member compacts near its quota, and every member removes
//! compacted rows in small steps.

mod auto;
mod by_revision;
mod by_time;
mod near_quota;
mod reader_delay;
mod remove_rows;

pub use auto::run as run_auto;
pub use near_quota::run as run_near_quota;
pub use remove_rows::{Steps, run as run_physical};
