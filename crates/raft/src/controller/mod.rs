//! The membership controller. It runs on the leader and performs one membership operation at a time, recording each
//! in the log before it acts (self-healing by join requests; docs/decisions/0008).
//!
//! - [`step`]: what an open operation needs next, a pure function.
//! - [`admission`], [`quorum`]: whether a join request is granted and a removal is safe, pure functions.
//! - [`removals`]: which members to remove automatically, pure; [`probe`], [`report`]: the other voters' input.
//! - [`claims`], [`leader_loop`], [`slow_leader`]: gathering the facts for these, and acting.
//! - [`relocation`]: whether a member at a new address is a copy, pure; [`hold`]: gathering the facts for it.
//! - [`first_sync`]: a joining member that has no data yet.
//! - [`voting`]: when a new member is promoted.
//! - [`drive`]: executes the steps; [`farewell`]: notifies a removed member; [`leave`], [`moves`], [`pinning`]: the
//!   events that start a change.

mod admission;
mod claim;
mod claims;
#[cfg(test)]
mod copy_tests;
#[cfg(test)]
mod crash_tests;
mod drive;
mod farewell;
mod first_sync;
mod forgotten;
mod hold;
mod leader_loop;
mod leave;
mod moves;
#[cfg(test)]
mod newcomer_tests;
mod operation;
mod pinning;
mod probe;
mod quorum;
mod relocation;
mod removals;
mod report;
mod slow_leader;
mod step;
mod unchanged;
mod voting;
#[cfg(test)]
mod voting_tests;

pub(crate) use admission::{INCARNATION_TAKEN, Life};
pub(crate) use claim::{Claim, ClaimAnswer, ClaimKind, STANDBY};
pub(crate) use first_sync::watch_first_sync;
pub(crate) use forgotten::ask_seeds_when_forgotten;
pub(crate) use hold::Hold;
pub use hold::MoveRefused;
pub(crate) use leader_loop::run_leader_loop;
pub(crate) use leave::Retirement;
pub use leave::{LeaveError, RemoveError};
pub(crate) use moves::{Announcement, announce_addresses};
#[cfg(test)]
pub(crate) use operation::tests::operation as sample_operation;
pub(crate) use operation::{OpenOperation, Record};
pub use operation::{Operation, OperationKind, RemovalReason, Tombstone};
pub(crate) use pinning::Unrecorded;
pub(crate) use quorum::is_majority_alive;
pub(crate) use slow_leader::SlowSyncs;
pub(crate) use unchanged::Unchanged;
