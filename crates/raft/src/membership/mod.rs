//! The membership controller. It runs on the leader and performs one membership operation at a time, recording each
//! in the log before it acts (self-healing by join requests; docs/design/decisions/0008).
//!
//! - [`step`]: what an open operation needs next, a pure function.
//! - [`admission`], [`quorum`]: whether a join request is granted and a removal is safe, pure functions.
//! - [`removals`]: which members to remove automatically, pure; [`probe`], [`report`]: the other voters' input.
//! - [`join_handler`], [`leader_loop`]: gathering the facts for these, and acting.
//! - [`relocation`]: whether a member at a new address is a copy, pure; [`hold`]: gathering the facts for it.
//! - [`first_sync`]: a joining member that has no data yet.
//! - [`roles`]: which replica becomes a voter and which voter a replica, pure; [`replicas`]: acting on that.
//! - [`voting`]: when a new member is promoted.
//! - [`drive`]: executes the steps; [`removal_notice`]: notifies a removed member; [`leave`], [`moves`], [`pinning`]: the
//!   events that start a change.

mod admission;
#[cfg(test)]
mod copy_tests;
#[cfg(test)]
mod crash_tests;
mod disk_checks;
mod drive;
mod first_sync;
mod hold;
mod join_handler;
#[cfg(test)]
mod joining_member_tests;
mod leader_loop;
mod leave;
mod members;
mod moves;
mod pinning;
mod probe;
mod quorum;
mod relocation;
mod removal_check;
mod removal_notice;
mod removals;
mod replicas;
mod report;
mod roles;
mod stability_timer;
mod state;
mod step;
mod succession;
pub(crate) mod tasks;
mod voting;
#[cfg(test)]
mod voting_tests;

pub(crate) use first_sync::watch_first_sync;
pub(crate) use hold::MoveHold;
pub use hold::MoveRefused;
pub(crate) use leader_loop::run_leader_loop;
pub use leave::{LeaveError, RemoveError};
pub(crate) use leave::{RemovalReply, RemovalRequest};
pub(crate) use moves::{AddressAnnouncement, AnnounceReply, announce_addresses};
pub(crate) use removal_check::{ask_seeds_for_successor, ask_seeds_when_forgotten};
pub(crate) use report::VoterReport;
pub(crate) use stability_timer::StabilityTimer;
pub(crate) use state::Controller;
pub use succession::{Choice, ChoiceError};
pub(crate) use succession::{ask_missing_members, choose_cluster, tend_lineage};
