//! The state as a stream of logical records, for a follower that is too far behind or an operator.

mod format;
mod lease_deadline;
mod reader;
#[cfg(test)]
mod tests;
mod v2_node;
mod writer;

pub use reader::SnapshotReader;
pub(crate) use writer::Received;
pub use writer::SnapshotWriter;
