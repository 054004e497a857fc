//! openraft's log traits over the segment log.

mod pulse;
mod reader;
mod recent;
mod store;

pub(crate) use pulse::{Pulse, Stethoscope, VoteWrite};
pub(crate) use reader::decode;
pub(crate) use store::{LogStore, from_position, to_position};
