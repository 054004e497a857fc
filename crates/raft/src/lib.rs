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
mod config;
mod controller;
mod departure;
mod durations;
mod fail_point;
mod failover;
mod founding;
mod group_commit;
mod handover;
#[cfg(test)]
#[allow(dead_code, reason = "the integration tests use the rest")]
#[path = "../tests/members/common/mod.rs"]
mod harness;
mod hooks;
mod ids;
mod join;
mod known_to_all;
mod leadership;
mod log;
mod machine;
mod marker;
mod members;
mod node;
mod observers;
mod owner;
mod peer;
mod proposal;
mod proposals;
mod read_index;
mod recovery;
mod refusal;
mod restored;
mod retention;
mod runtime;
mod snapshot_trigger;
mod start;
mod stop_reason;
mod successor;
mod suffrage;
#[cfg(test)]
mod suite;
mod tasks;
mod timers;
mod types;
mod upkeep;
mod url;
mod waiters;
mod waits;
mod watchdog;
mod witness;

pub use check::check;
pub use config::{Config, DiskSettings, PeerListener, ReverseLookup};
pub use controller::{
    LeaveError, MoveRefused, Operation, OperationKind, RemovalReason, RemoveError, Tombstone,
};
pub use durations::{DurationCounts, DurationHistogram};
pub use fail_point::fail_point;
pub use founding::BootstrapPolicy;
pub use hooks::{Answer, Hooks};
pub use ids::founder_id;
pub use join::{
    Backup, Backups, BootSettings, Finding, JoinProgress, JoinSettings, SeedSource, join,
};
pub use leadership::Leadership;
pub use machine::FrozenState;
pub use members::MemberInfo;
pub use node::{Node, Status};
pub use observers::{Observer, Observers};
pub use peer::{ForkStatus, PeerSocket, PeerStats, TransferProgress, TransferStats};
pub use recovery::{
    Findings, MemberCondition, Other, REVISIONS_SKIPPED, RecoverError, Recovered, RecoveryPlan,
    RecoveryVerdict, Situation, Survivor, Testimony, finish_interrupted,
};
pub use refusal::StartFault;
pub use restored::{RestoredMember, restored_cluster_id, restored_membership, restored_position};
pub use start::StartError;
pub use stop_reason::StopReason;
pub use suffrage::Suffrage;
pub use timers::Timers;
pub use upkeep::{Platform, Upkeep};
pub use url::each_address;
pub use waits::{OperatorWait, OperatorWaits};
pub use witness::{Witness, WitnessReading};

/// Method numbers from this value up are reserved for this crate; the agent uses lower ones.
pub const RESERVED_METHODS: u8 = peer::Method::FIRST;
