//! openraft's log traits over the segment log.

mod history;
mod pulse;
mod reader;
mod recent;
mod scan;
mod store;

pub(crate) use history::LogHistory;
pub(crate) use pulse::{Pulse, Stethoscope, VoteWrite};
pub(crate) use reader::decode;
pub(crate) use scan::scan_history;
pub(crate) use store::{LogStore, from_position, to_position};
