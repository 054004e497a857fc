//! A running raft member: proposals, reads, leadership and log retention.

mod backlog;
pub(crate) mod backoff;
mod calls;
pub(crate) mod candidacy;
pub(crate) mod contact;
pub(crate) mod departure;
#[cfg(test)]
mod exclusion_tests;
pub(crate) mod failover;
pub(crate) mod forks;
pub(crate) mod group_commit;
pub(crate) mod guard;
mod identity;
pub(crate) mod leader_transfer;
pub(crate) mod leadership;
mod members;
pub(crate) mod peer_progress;
pub(crate) mod peer_urls;
pub(crate) mod placements;
mod presence;
pub(crate) mod propagation;
mod proposals;
mod reach;
pub(crate) mod read_index;
mod read_quorum;
pub(crate) mod restore_stop;
pub(crate) mod retention;
mod revocations;
pub(crate) mod sampler;
pub(crate) mod service;
mod shared;
mod snapshot_shortage;
mod successor;
pub(crate) mod suspension;

pub(crate) use identity::RecordedIdentity;
pub(crate) use shared::Shared;
