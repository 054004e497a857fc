//! Handing a received snapshot to raft, when raft is ready for it.
//!
//! openraft drops the log IDs that a snapshot covers as soon as it receives the snapshot, but queues the
//! installation behind its pending commands. If the queue is blocked while there are entries to apply, openraft
//! looks up the next entry's ID, does not find it and panics (its issue 2116; docs/decisions/0006). A snapshot is
//! therefore submitted only while nothing is pending: no append is in flight, all accepted entries are fsynced, and
//! no other snapshot is being installed.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use openraft::errors::Fatal;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::{Mutex, OwnedRwLockReadGuard, RwLock, watch};

use crate::model::types::{LogId, TypeConfig, Vote};
use crate::state_machine::{Raft, Snapshot};

/// A lock that excludes appends during a snapshot installation. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct InstallLock {
    /// Shared by the appends that raft has not answered.
    appends: Arc<RwLock<()>>,
    /// One installation at a time.
    installing: Arc<Mutex<()>>,
    /// The sender's term in the newest transfer. Each transfer in progress holds a receiver.
    newest_term: watch::Sender<u64>,
}

impl InstallLock {
    /// Registers a transfer from the leader of `term`. The receiver sees a change when a later transfer replaces this
    /// one. `None` if a newer leader's transfer is in progress.
    pub(crate) fn begin_transfer(&self, term: u64) -> Option<watch::Receiver<u64>> {
        let is_idle = self.newest_term.is_closed();
        let is_accepted = self.newest_term.send_if_modified(|newest| {
            *newest = if is_idle { term } else { term.max(*newest) };
            *newest == term
        });
        is_accepted.then(|| self.newest_term.subscribe())
    }

    /// Held by an append until raft has answered it.
    pub(crate) async fn pass(&self) -> OwnedRwLockReadGuard<()> {
        self.appends.clone().read_owned().await
    }

    /// Installs a snapshot once no append is in flight, and returns this member's vote. `is_held` tells whether the
    /// log contains an entry, in which case it matches the leader's log up to that entry.
    ///
    /// # Errors
    /// If raft has stopped.
    pub(crate) async fn install(
        &self,
        raft: &Raft,
        vote: Vote,
        snapshot: Snapshot,
        is_held: impl FnOnce(LogId) -> bool,
    ) -> io::Result<Vote> {
        let _alone = self.installing.lock().await;
        let appends = self.appends.write().await;
        // An empty append completes only when all earlier ones are fsynced. That covers appends that are still in
        // raft's queue although their connection broke.
        let settled = raft.append_entries(nothing(vote)).await.map_err(io::Error::other)?;
        let last = snapshot.meta.last_log_id;
        if settled.is_success() && last.is_some_and(is_held) {
            // The leader lost track of this member's progress. Installing the snapshot would roll the state back.
            return Ok(vote);
        }
        let mut installed = std::pin::pin!(raft.install_full_snapshot(vote, snapshot));
        let installed = tokio::select! {
            refused = &mut installed => refused,
            known = known(raft, last) => {
                known.map_err(io::Error::other)?;
                drop(appends);
                installed.await
            }
        };
        installed.map(|response| response.vote).map_err(io::Error::other)
    }
}

/// Polling interval for whether raft has accepted a snapshot. Raft reads snapshots from a separate channel as soon
/// as it has finished its current work.
const KNOWN_PAUSE: Duration = Duration::from_millis(1);

/// Waits until raft has accepted a snapshot up to `last`. The installation has then started, because nothing was
/// queued before it.
async fn known(raft: &Raft, last: Option<LogId>) -> Result<(), Fatal<TypeConfig>> {
    while raft.with_raft_state(move |state| state.snapshot_meta.last_log_id < last).await? {
        tokio::time::sleep(KNOWN_PAUSE).await;
    }
    Ok(())
}

fn nothing(vote: Vote) -> AppendEntriesRequest<TypeConfig> {
    AppendEntriesRequest { vote, prev_log_id: None, leader_commit: None, entries: Vec::new() }
}

#[cfg(test)]
#[path = "install_tests.rs"]
mod tests;
