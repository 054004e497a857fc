//! openraft's log traits over the segment log.

mod history;
mod reader;
mod recent;
mod scan;
pub(crate) mod snapshot_trigger;
mod store;
mod write_progress;

pub(crate) use history::LogHistory;
pub(crate) use reader::{EntryLoader, LogReader, decode};
pub(crate) use scan::scan_history;
pub(crate) use store::{LogStore, from_position, to_position};
pub(crate) use write_progress::{VoteWrite, WriteProgress};
