//! Removes a waiter's key when its request ends unsuccessfully (disconnect, timeout or error), so that an
//! abandoned key does not block other waiters.

use std::sync::Arc;

use api::Error;
use bytes::Bytes;
use raft::Node;
use store::{Command, LeaseId, Op, Outcome, Reply};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tonic::Code;

use super::keys::Queue;
use super::requests::{deletion, deletion_unless_first};
use crate::member::Member;
use crate::member::handle::proposal::Submit;
use crate::member::record::request::RequestRecorder;
use crate::services::kv;

/// Removes the key when dropped, unless [`Self::disarm`] was called or the key has become the first of its queue.
pub(super) struct CancelGuard {
    node: Node,
    recorder: Arc<RequestRecorder>,
    /// The runtime for the removal, captured early because the drop may happen outside of a runtime.
    runtime: Handle,
    queue: Queue,
    key: Bytes,
    /// A lease granted just for this request. Revoking it also deletes the key.
    own_lease: Option<i64>,
    key_state: KeyState,
}

enum KeyState {
    /// There is no key, as far as this call is concerned.
    Absent,
    /// The command that creates the key is in flight and cannot be cancelled. A separate task completes it,
    /// and the removal waits for its outcome.
    Creating(JoinHandle<Outcome>),
    /// The key was created at this revision.
    Created(i64),
    /// As `Created`, but the client has lost its permissions, so it can neither acquire nor release the lock.
    Denied(i64),
    /// It is unknown whether the key was created.
    Unknown,
}

impl CancelGuard {
    pub fn new(member: &Member, queue: Queue, key: Bytes, own_lease: Option<i64>) -> Self {
        let runtime = Handle::current();
        let (node, recorder) = (member.node.clone(), member.recorder.clone());
        Self { node, recorder, runtime, queue, key, own_lease, key_state: KeyState::Absent }
    }

    /// The key was created at this revision, now or by an earlier call with the same lease.
    pub fn created(&mut self, revision: i64) {
        self.key_state = KeyState::Created(revision);
    }

    /// The client has lost its permissions for the key that was created at this revision.
    pub fn denied(&mut self, revision: i64) {
        self.key_state = KeyState::Denied(revision);
    }

    /// The key is kept.
    pub fn disarm(&mut self) {
        self.key_state = KeyState::Absent;
        self.own_lease = None;
    }
}

impl Submit for CancelGuard {
    /// Proposes the command that makes the key. Ends with the time limit of proposals.
    async fn submit(&mut self, member: &Member, command: Command) -> Outcome {
        let node = self.node.clone();
        let task = self.runtime.spawn(async move {
            kv::whole_txn(node.store().clone(), node.propose_command(command).await).await
        });
        self.key_state = KeyState::Creating(task);
        let KeyState::Creating(task) = &mut self.key_state else { unreachable!("set just now") };
        let outcome = task.await.unwrap_or(Err(Error::Stopped));
        self.key_state = after(&outcome);
        if outcome.as_ref().is_err_and(|error| error.code() == Code::Unavailable) {
            member.metrics.proposal_failed();
        }
        outcome
    }
}

impl Drop for CancelGuard {
    fn drop(&mut self) {
        let key_state = std::mem::replace(&mut self.key_state, KeyState::Absent);
        if matches!(key_state, KeyState::Absent) && self.own_lease.is_none() {
            return;
        }
        let (node, key, own_lease) = (self.node.clone(), self.key.clone(), self.own_lease);
        self.runtime.spawn(remove(
            node,
            self.recorder.clone(),
            self.queue.clone(),
            key,
            own_lease,
            key_state,
        ));
    }
}

/// The key's state after the command that should create it. If the key already existed, this returns
/// `Absent` and the caller inspects the response.
fn after(outcome: &Outcome) -> KeyState {
    match outcome {
        Ok(Reply::Txn(response)) if response.succeeded => {
            KeyState::Created(response.header.as_ref().map_or(0, |header| header.revision))
        }
        Ok(_) => KeyState::Absent,
        Err(error) if error.code() == Code::Unavailable => KeyState::Unknown,
        Err(_) => KeyState::Absent,
    }
}

/// Deletes the key, or revokes the lease granted for it. Runs with the member's own authority, because the
/// client may have lost its permissions since creating the key. On failure the key expires with its lease.
async fn remove(
    node: Node,
    recorder: Arc<RequestRecorder>,
    queue: Queue,
    key: Bytes,
    own_lease: Option<i64>,
    mut key_state: KeyState,
) {
    if let KeyState::Creating(task) = key_state {
        key_state = after(&task.await.unwrap_or(Err(Error::Stopped)));
    }
    let removal = match (own_lease, key_state) {
        (Some(lease), _) => Op::LeaseRevoke(vec![LeaseId(lease)]),
        // A retry with the same lease, on any member, may be committed before this deletion, which a partition can delay.
        // The retry has then found this key, and reported that the client holds the lock if the key is first.
        (None, KeyState::Created(revision)) => {
            Op::Txn(deletion_unless_first(&queue, key.clone(), revision))
        }
        (None, KeyState::Denied(revision)) => Op::Txn(deletion(key.clone(), revision)),
        (None, _) => return,
    };
    let mut outcome = node.propose_op(removal.clone()).await;
    if let Some(audit) = &recorder.audit {
        audit.waiter_removed(key, &removal, &mut outcome);
    }
    if let Err(error) = outcome {
        tracing::debug!(%error, "cannot delete the key of a cancelled lock or campaign request; it expires with its lease");
    }
}
