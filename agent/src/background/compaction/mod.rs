//! Compaction: the leader schedules auto-compaction, and every member removes compacted rows in small
//! steps.

mod auto;
mod by_revision;
mod by_time;
mod remove_rows;

pub use auto::run as run_auto;
pub use remove_rows::{Steps, run as run_physical};
