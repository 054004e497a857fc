//! Orders the snapshots that a follower receives.

use std::io;
use std::sync::Arc;

use openraft::raft::AppendEntriesRequest;
use tokio::sync::{Mutex, watch};

use crate::model::types::Vote;
use crate::state_machine::{Raft, Snapshot};

/// Admits one transfer and one installation at a time, which bounds their disk space and memory. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct InstallLock {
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

    /// Installs a snapshot unless the log has its last entry, and returns this member's vote.
    ///
    /// # Errors
    /// If raft has stopped.
    pub(crate) async fn install(
        &self,
        raft: &Raft,
        vote: Vote,
        snapshot: Snapshot,
    ) -> io::Result<Vote> {
        let _alone = self.installing.lock().await;
        let prev_log_id = snapshot.meta.last_log_id;
        let probe =
            AppendEntriesRequest { vote, prev_log_id, leader_commit: None, entries: Vec::new() };
        if raft.append_entries(probe).await.map_err(io::Error::other)?.is_ok() {
            // The leader lost track of this member's progress. Applying the log is cheaper than replacing the state.
            return Ok(vote);
        }
        let installed = raft.install_full_snapshot(vote, snapshot).await;
        installed.map(|response| response.vote).map_err(io::Error::other)
    }
}

#[cfg(test)]
#[path = "install_tests.rs"]
mod tests;
