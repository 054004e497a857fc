//! The log entry and the database changes for replicated lease deadlines. `state::lease_checkpoint` has the rules.

use std::collections::BTreeMap;

use prost::Message;

use crate::model::ids::LeaseId;

/// One log entry of the leader about lease deadlines. The fields are applied in this order.
#[derive(Clone, PartialEq, Message)]
pub struct LeaseCheckpoint {
    /// Discards all earlier checkpoints. A member that has lost its checkpoints ignores entries until one has this set.
    #[prost(bool, tag = "1")]
    pub reset: bool,
    /// The lease clock when the leader made this entry.
    #[prost(uint64, tag = "2")]
    pub clock_ms: u64,
    /// Leases that were renewed and lose their checkpoint.
    #[prost(sfixed64, repeated, tag = "3")]
    pub cleared: Vec<i64>,
    /// Leases that a later entry may give a deadline. A revocation undoes this, so a deadline never reaches a
    /// lease that was granted again under the same ID while the entry was in flight.
    #[prost(sfixed64, repeated, tag = "4")]
    pub prepared: Vec<i64>,
    /// Deadlines of prepared leases on the lease clock, by lease ID.
    #[prost(btree_map = "sfixed64, uint64", tag = "5")]
    pub deadlines_ms: BTreeMap<i64, u64>,
    /// The entry only confirms its term, and the other fields are ignored.
    #[prost(bool, tag = "6")]
    pub only_confirms: bool,
}

/// The replicated state of the lease clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseClock {
    /// The newest reading in the log.
    pub now_ms: u64,
    /// The leader of the last applied term maintains checkpoints.
    pub is_confirmed: bool,
}

/// What the database has to record about checkpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckpointChange {
    /// The clock and all deadlines are gone.
    Discarded,
    /// The clock was advanced or a new term began.
    Clock(LeaseClock),
    /// The leader has confirmed its term without a new reading of the clock.
    Confirmed(LeaseClock),
    /// A lease got a deadline, or lost it.
    Deadline(LeaseId, Option<u64>),
}
