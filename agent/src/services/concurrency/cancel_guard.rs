//! Removes a waiter's key when its call ends without what it wanted: its client has gone, its time was
//! up, something failed. Nobody may be kept waiting by a key that nobody holds.

use api::Error;
use bytes::Bytes;
use raft::Node;
use store::{Command, LeaseId, Op, Outcome, Reply};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tonic::Code;

use super::requests::deletion;
use crate::services::kv;

/// Dropped before [`Self::disarm`], it has the key removed.
pub(super) struct CancelGuard {
    node: Node,
    /// Where the removal runs; noted here, because a drop may come when nothing runs any more.
    runtime: Handle,
    key: Bytes,
    /// Made for this call: it goes too, and takes the key with it.
    own_lease: Option<i64>,
    key_state: KeyState,
}

enum KeyState {
    /// There is no key, as far as this call is concerned.
    Absent,
    /// The command that makes it is on its way and cannot be called back: it is carried to its end
    /// by a task of its own, and what it came to is looked at when the key is to go.
    Creating(JoinHandle<Outcome>),
    /// The key was created at this revision.
    Created(i64),
    /// Nobody knows whether the key was made.
    Unknown,
}

impl CancelGuard {
    pub fn new(node: Node, key: Bytes, own_lease: Option<i64>) -> Self {
        let runtime = Handle::current();
        Self { node, runtime, key, own_lease, key_state: KeyState::Absent }
    }

    /// Proposes the command that makes the key. Ends with the time limit of proposals.
    pub async fn create(&mut self, command: Command) -> Outcome {
        let node = self.node.clone();
        let task = self.runtime.spawn(async move {
            kv::whole_txn(node.store().clone(), node.propose_command(command).await).await
        });
        self.key_state = KeyState::Creating(task);
        let KeyState::Creating(task) = &mut self.key_state else { unreachable!("set just now") };
        let outcome = task.await.unwrap_or(Err(Error::Stopped));
        self.key_state = after(&outcome);
        outcome
    }

    /// The key was created at this revision, now or by an earlier call with the same lease.
    pub fn created(&mut self, revision: i64) {
        self.key_state = KeyState::Created(revision);
    }

    /// The key is kept.
    pub fn disarm(&mut self) {
        self.key_state = KeyState::Absent;
        self.own_lease = None;
    }
}

impl Drop for CancelGuard {
    fn drop(&mut self) {
        let key_state = std::mem::replace(&mut self.key_state, KeyState::Absent);
        if matches!(key_state, KeyState::Absent) && self.own_lease.is_none() {
            return;
        }
        let (node, key, own_lease) = (self.node.clone(), self.key.clone(), self.own_lease);
        self.runtime.spawn(remove(node, key, own_lease, key_state));
    }
}

/// What is known of the key after the command that should make it. A transaction that found the
/// key says nothing here: whoever called looks at what it found.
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

/// Removes the key, or the lease made for it. The member does so on its own account: the client was
/// allowed to make the key, and may have lost every right meanwhile. When it fails, the key
/// ends with its lease.
async fn remove(node: Node, key: Bytes, own_lease: Option<i64>, mut key_state: KeyState) {
    if let KeyState::Creating(task) = key_state {
        key_state = after(&task.await.unwrap_or(Err(Error::Stopped)));
    }
    let removal = match (own_lease, key_state) {
        (Some(lease), _) => Op::LeaseRevoke(vec![LeaseId(lease)]),
        (None, KeyState::Created(revision)) => Op::Txn(deletion(key, revision)),
        (None, _) => return,
    };
    if let Err(error) = node.propose_op(removal).await {
        tracing::debug!(%error, "a place in a line was left to its lease");
    }
}
