//! Consensus: one member's raft, its log and state-machine adapters, the peer protocol, the read
//! index and changes of membership.
//!
//! The only crate that names openraft; nothing of openraft is visible outside. The agent calls it
//! and is called back through [`Hooks`]. It must never acknowledge a command before it is on the
//! disks of a quorum and applied here, and never send a command to a leader twice.
//!
//! The modules are layers. Each imports only from those above it in this table; `cargo xtask lint` checks that.
//!
//! | Layer | Holds |
//! |---|---|
//! | `model` | plain data and encodings |
//! | `log` | openraft's log traits over the segment log |
//! | `state_machine` | openraft's state machine over the store |
//! | `peer` | the peer protocol: frames, messages, dialling, the connection pool |
//! | `consensus` | a running raft member: proposals, reads, leadership |
//! | `membership` | the leader's membership controller |
//! | `bootstrap` | from a directory to a member: bootstrap, join, recover |
//! | `node` | assembly, the public handle, the handlers of peer requests |

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests run on the real host"))]

// The test harness refers to this crate by its external name.
#[cfg(test)]
extern crate self as quorate_raft;

mod bootstrap;
mod consensus;
#[doc(hidden)]
pub mod fuzzing;
#[cfg(test)]
#[allow(dead_code, reason = "the integration tests use the rest")]
#[path = "../tests/members/common/mod.rs"]
mod harness;
mod log;
mod membership;
mod model;
mod node;
mod peer;
mod state_machine;

pub use bootstrap::check::check;
pub use bootstrap::config::{
    Backup, BackupOwner, Backups, BootSettings, BootstrapPolicy, Config, DiskSettings,
    JoinSettings, RestartCause, RestoreKind, RestoreSource,
};
pub use bootstrap::error::{RecoverError, StartError, StartFault};
pub use bootstrap::initial::check_name;
pub use bootstrap::join::{JoinProgress, join};
pub use bootstrap::recovery::{
    ClusterOrigin, LostKeys, MemberCondition, PeerStatus, Predecessor, QuorumAssessment,
    REVISIONS_SKIPPED, Recovered, RecoveryPlan, RecoveryVerdict, RestoreRefused, RestoredInPlace,
    StagedData, Succession, SurveyedMember, Survivor, SurvivorSummary, archive_lineage,
    finish_interrupted, lost_keys, replay_archive,
};
pub use consensus::leadership::{LEADER_SILENCE_TIMEOUTS, Leadership};
pub use lineage::Relation;
pub use membership::{Choice, ChoiceError, LeaveError, MoveRefused, RemoveError};
pub use model::condition::Condition;
pub use model::controller_config::{ControllerConfig, Platform, RemovedNames};
pub use model::durations::{DurationCounts, DurationHistogram};
pub use model::fail_point::fail_point;
pub use model::hooks::{CallFuture, Hooks, SeedSource};
pub use model::ids::{cluster_id, initial_member_id};
pub use model::join_guard::JoinGuard;
pub use model::member_info::MemberInfo;
pub use model::milestone::Milestone;
pub use model::observers::{Observer, Observers};
pub use model::operation::{
    Operation, OperationKind, RemovalReason, Tombstone, UnknownRemovalReason,
};
pub use model::participation::{Action, Restriction};
pub use model::placement::{PRIORITY_DEFAULT, Placement, WantedRole};
pub use model::stop_reason::StopReason;
pub use model::surroundings::Surroundings;
pub use model::timers::Timers;
pub use model::url::each_address;
pub use model::url_match::{DNS_WAIT, UrlMismatch, match_urls, match_urls_blocking};
pub use model::waits::{Advice, OperatorWait, OperatorWaits};
pub use model::witness::{ExternalError, Witness, WitnessReading};
pub use node::{Node, Status};
pub use peer::{ForkStatus, PeerStats, TransferProgress, TransferStats};
pub use peer::{PeerListener, ReverseLookup};
pub use state_machine::restored::{
    RestoredMember, restored_cluster_id, restored_membership, restored_position,
};
pub use state_machine::voting_status::VotingStatus;
pub use state_machine::{FrozenState, SnapshotLineage};

/// Method numbers from this value up are reserved for this crate; the agent uses lower ones.
pub const RESERVED_METHODS: u8 = peer::Method::FIRST;
