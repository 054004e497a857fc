//! What the agent is told, and what it is asked.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use store::{Change, MemberId, Op, Outcome};

use crate::stop_reason::StopReason;

/// A boxed answer that arrives later.
pub type Answer<'a> = Pin<Box<dyn Future<Output = Result<Bytes, Error>> + Send + 'a>>;

/// The agent's side of the consensus layer.
pub trait Hooks: Send + Sync + 'static {
    /// A batch of commands was applied: called in log order on the apply task, so it must be quick
    /// and never block. The rows can be read from the database already.
    fn applied(&self, changes: &[Change], current_revision: i64);

    /// The store was replaced by a snapshot: whatever was derived from single changes starts over.
    fn replaced(&self);

    /// Applying that many commands took this long, the waiting for a database that was behind
    /// included. Called after every batch, on the apply task: as quick as [`Self::applied`].
    fn apply_took(&self, commands: usize, took: Duration) {
        let _ = (commands, took);
    }

    /// Applying one command of a batch took this long. Called for each of them after the batch, on the
    /// apply task: as quick as [`Self::applied`].
    fn command_took(&self, op: &Op, outcome: &Outcome, took: Duration) {
        let _ = (op, outcome, took);
    }

    /// A step of physical compaction removed that many rows. Called on the thread that took it.
    fn rows_removed(&self, rows: usize) {
        let _ = rows;
    }

    /// Another member (or this one) asks something only the leader's agent knows, such as the
    /// remaining time of a lease. `method` is the agent's own number below
    /// [`crate::RESERVED_METHODS`].
    fn call(&self, from: MemberId, method: u8, payload: Bytes) -> Answer<'_>;

    /// The member cannot continue: the process must exit or restart. May be called more than once; the
    /// first reason is the cause and the others follow from it.
    fn fatal(&self, reason: StopReason);
}
