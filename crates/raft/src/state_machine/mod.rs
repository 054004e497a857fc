//! openraft's state-machine trait over the store and the database behind it.

mod apply;
mod compact;
mod export;
mod history;
mod membership;
pub(crate) mod restored;
pub(crate) mod skipped_values;
mod snapshot;
mod state;
pub(crate) mod voting_status;
pub(crate) mod waiters;

use crate::model::types::TypeConfig;

pub(crate) type Snapshot = openraft::type_config::alias::SnapshotOf<TypeConfig, SnapshotData>;
pub(crate) type Raft = openraft::Raft<TypeConfig, Machine>;
#[cfg(test)]
mod tests;

pub use export::{FrozenState, SnapshotLineage};
pub(crate) use history::{add_unapplied_writes, mark_at};
pub(crate) use membership::ClusterMembership;
pub(crate) use snapshot::{SnapshotData, stored_membership};
pub(crate) use state::{Machine, MachineState};
