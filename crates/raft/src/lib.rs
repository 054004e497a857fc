//! Consensus: one member's raft, its log and state-machine adapters, the peer protocol, the read
//! index and changes of membership.
//!
//! The only crate that names openraft; nothing of openraft is visible outside. The agent calls it
//! and is called back through [`Hooks`]. It must never acknowledge a command before it is on the
//! disks of a quorum and applied here, and never send a command to a leader twice.

// The test harness refers to this crate by its external name.
#[cfg(test)]
extern crate self as quorate_raft;

mod calls;
mod candidacy;
mod check;
mod codec;
mod command_support;
mod config;
mod controller;
mod controller_config;
mod departure;
mod durations;
mod fail_point;
mod failover;
mod group_commit;
#[cfg(test)]
#[allow(dead_code, reason = "the integration tests use the rest")]
#[path = "../tests/members/common/mod.rs"]
mod harness;
mod hooks;
mod ids;
mod join;
mod leader_transfer;
mod leadership;
mod log;
mod machine;
mod marker;
mod members;
mod new_cluster;
mod node;
mod observers;
mod owner;
mod peer;
mod proposal;
mod proposals;
mod read_index;
mod recovery;
mod restored;
mod retention;
mod runtime;
mod snapshot_trigger;
mod start;
mod start_fault;
mod stop_reason;
mod successor;
#[cfg(test)]
mod suite;
mod tasks;
mod timers;
mod types;
mod url;
mod voting_status;
mod waiters;
mod waits;
mod watchdog;
mod witness;

pub use check::check;
pub use config::{Config, DiskSettings, PeerListener, ReverseLookup};
pub use controller::{
    LeaveError, MoveRefused, Operation, OperationKind, RemovalReason, RemoveError, Tombstone,
};
pub use controller_config::{ControllerConfig, Platform};
pub use durations::{DurationCounts, DurationHistogram};
pub use fail_point::fail_point;
pub use hooks::{CallFuture, Hooks};
pub use ids::initial_member_id;
pub use join::{
    Backup, Backups, BootSettings, JoinProgress, JoinSettings, RestartCause, SeedSource, join,
};
pub use leadership::Leadership;
pub use machine::FrozenState;
pub use members::MemberInfo;
pub use new_cluster::BootstrapPolicy;
pub use node::{Node, Status};
pub use observers::{Observer, Observers};
pub use peer::{ForkStatus, PeerSocket, PeerStats, TransferProgress, TransferStats};
pub use recovery::{
    MemberCondition, PeerStatus, QuorumAssessment, REVISIONS_SKIPPED, RecoverError, Recovered,
    RecoveryPlan, RecoveryVerdict, SurveyedMember, Survivor, SurvivorSummary, finish_interrupted,
};
pub use restored::{RestoredMember, restored_cluster_id, restored_membership, restored_position};
pub use start::StartError;
pub use start_fault::StartFault;
pub use stop_reason::StopReason;
pub use timers::Timers;
pub use url::each_address;
pub use voting_status::VotingStatus;
pub use waits::{OperatorWait, OperatorWaits};
pub use witness::{Witness, WitnessReading};

/// Method numbers from this value up are reserved for this crate; the agent uses lower ones.
pub const RESERVED_METHODS: u8 = peer::Method::FIRST;
