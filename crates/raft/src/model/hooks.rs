//! Callbacks from the consensus layer to the agent.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use store::{Change, LeaseId, MemberId, Op, Outcome};

use crate::model::stop_reason::StopReason;

/// The future response to a [`Hooks::call`].
pub type CallFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, Error>> + Send + 'a>>;

/// Returns the seed URLs. Called before every round, on a thread that may block on file I/O.
pub type SeedSource = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// The agent's side of the consensus layer.
pub trait Hooks: Send + Sync + 'static {
    /// A batch of commands was applied: called in log order on the apply task, so it must be quick
    /// and never block. The rows can be read from the database already.
    fn applied(&self, changes: &[Change], current_revision: i64);

    /// The store was replaced by a snapshot. State derived from individual changes must be rebuilt.
    fn replaced(&self);

    /// Reports the time taken to apply a batch, including waiting for a lagging database. Called after every batch
    /// on the apply task, so it must not block.
    fn apply_took(&self, commands: usize, took: Duration) {
        let _ = (commands, took);
    }

    /// Reports the time taken to apply one command. Called for each command after its batch, on the apply task, so
    /// it must not block.
    fn command_took(&self, op: &Op, outcome: &Outcome, took: Duration) {
        let _ = (op, outcome, took);
    }

    /// Reports the rows removed by one step of physical compaction. Called on the thread that ran the step.
    fn rows_removed(&self, rows: usize) {
        let _ = rows;
    }

    /// Whether a lease that the leader has found expired has not been removed since. Called just before the expiry
    /// enters the log, so it must not block.
    fn is_lease_expired(&self, lease: LeaseId) -> bool {
        let _ = lease;
        true
    }

    /// Whether this member, as the leader, clears the store's checkpoint of a lease before it renews that lease.
    fn maintains_lease_checkpoints(&self) -> bool {
        false
    }

    /// Handles a request from a member (possibly this one) that only the leader's agent can serve, such as the
    /// remaining TTL of a lease. `method` is defined by the agent and is below [`crate::RESERVED_METHODS`].
    fn call(&self, from: MemberId, method: u8, payload: Bytes) -> CallFuture<'_>;

    /// The member cannot continue: the process must exit or restart. May be called more than once; the
    /// first reason is the cause and the others follow from it.
    fn fatal(&self, reason: StopReason);
}
