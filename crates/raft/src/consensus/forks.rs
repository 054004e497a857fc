//! The parts of fork detection that need a running raft: this member's role, votes, and reporting.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use host::task::blocking;
use openraft::raft::VoteRequest;
use storage::{BootRecord, Note};

use crate::consensus::Shared;
use crate::model::types::TypeConfig;
use crate::model::waits::Advice;
use crate::peer::forks::{ForkStatus, QuorumRole, SavedState};

/// The kinds under which a fork, and an election that would cause one, are reported as operator waits.
const WAIT_KIND: &str = "fork";
const MISSING_ENTRIES_WAIT: &str = "missing_entries";

impl Shared {
    /// Gives the fork detector this member's current role, and schedules a checkpoint if the terms have changed.
    pub(crate) fn refresh_fork_detector(&self) {
        let forks = &self.local.forks;
        let leads_undisputed = self.leads_undisputed();
        let sees_quorum = self.sees_quorum();
        let role = if leads_undisputed {
            QuorumRole::Leader
        } else if sees_quorum {
            QuorumRole::Follower
        } else {
            QuorumRole::None
        };
        *forks.role.lock() = role;
        let has_declined = forks.has_declined.fetch_and(role == QuorumRole::None, Ordering::AcqRel);
        if has_declined {
            let message = "this member lacks committed entries and does not become the leader; if this persists, a \
                voter's disk was probably rolled back, so start the other members. If they are permanently lost, restart this \
                member to continue without those writes";
            let message = (role == QuorumRole::None).then(|| message.to_owned());
            self.waits.set_advised(MISSING_ENTRIES_WAIT, Advice::Restart, message);
        }
        if role == QuorumRole::Leader {
            forks.update(|status| status.fenced_at = None);
        }
        let checkpoint = forks.history.lock().checkpoint();
        forks.checkpoint.send_if_modified(|saved| std::mem::replace(saved, checkpoint) != *saved);
    }

    /// Whether a reachable voter has committed entries that both the candidate and this member lack. Such a
    /// candidate can win only with the vote of a disk that was rolled back, and would fork the history.
    pub(crate) fn lacks_committed_entries(&self, candidate: &VoteRequest<TypeConfig>) -> bool {
        let forks = &self.local.forks;
        let own = forks.history.lock().last().map(|last| last.index);
        let longer = own.max(candidate.last_log_id.map(|last| last.index));
        let commits = forks.peer_commits.lock().clone();
        self.membership().voter_ids().any(|voter| {
            commits.get(&voter).copied() > longer
                && self.local.unanswered(voter).is_some_and(|it| it < 2 * self.election_timeout)
        })
    }
}

/// Reports forks to the operator and keeps the history and the fence on disk, until the node stops.
pub(crate) async fn track_forks(shared: Arc<Shared>) {
    let local = &shared.local;
    let (mut status, mut checkpoint) =
        (local.forks.status.subscribe(), local.forks.checkpoint.subscribe());
    let mut reported = ForkStatus::default();
    let mut saved = None;
    loop {
        let now = status.borrow_and_update().clone();
        log_changes(&reported, &now);
        let advice = now.fenced_at.map_or(Advice::ResolveFork, |_| Advice::RemoveMember);
        shared.waits.set_advised(WAIT_KIND, advice, now.advice());
        let due = (checkpoint.borrow_and_update().clone(), now.fenced_at);
        reported = now;
        // Nothing is written before there is something to remember.
        if saved.as_ref().map_or(due != Default::default(), |saved| *saved != due) {
            let state = SavedState { history: due.0.clone(), fenced_at: due.1 };
            let line = serde_json::to_string(&state).expect("numbers are JSON") + "\n";
            let (directory, fence) = (&local.data_dir, due.1.map(|index| index.to_string()));
            let save = || {
                directory.write_note(Note::History, &line)?;
                if directory.boot_record(BootRecord::Forked).is_ok_and(|known| known == fence) {
                    Ok(())
                } else {
                    directory.set_boot_record(BootRecord::Forked, fence.as_deref())
                }
            };
            match blocking(save) {
                Ok(()) => saved = Some(due),
                // A full or failing disk is reported by the log and the database.
                Err(error) => tracing::debug!(%error, "cannot save the log history"),
            }
        }
        // The senders live as long as `shared`.
        tokio::select! {
            _ = status.changed() => {}
            _ = checkpoint.changed() => {}
        }
    }
}

fn log_changes(before: &ForkStatus, now: &ForkStatus) {
    for (peer, index) in now.peers.iter().filter(|(peer, _)| !before.peers.contains_key(peer)) {
        tracing::error!(%peer, index, "forked history: a peer's log contradicts this member's");
    }
    match (before.fenced_at, now.fenced_at) {
        (None, Some(index)) => tracing::error!(
            index,
            "forked history: the leader contradicts this member, which is fenced and keeps its data"
        ),
        (Some(_), None) => tracing::info!("this member's history has a quorum again: fence lifted"),
        _ => {}
    }
}
