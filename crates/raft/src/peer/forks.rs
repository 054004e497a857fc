//! Detects forked histories, and fences the side that has no quorum.
//!
//! Members exchange their [`LogHistory`] in every handshake and echo. Two members whose histories contradict each
//! other exchange no raft messages, so neither can overwrite the other's data or confirm its reads. A member
//! without a quorum that is contradicted by a leader with a quorum fences itself: it rejects client requests, also
//! after a restart. Its data may be the only copy of acknowledged writes, so only an operator discards it.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use host::task::blocking;
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::{DataDirError, Log, LogPosition, Note};
use store::MemberId;
use tokio::sync::watch;

use super::message::HandshakeRejection;
use super::pool::LocalMember;
use crate::log::{LogHistory, scan_history, to_position};
use crate::model::codec::wire_struct;
use crate::model::participation::{Participation, Restriction};
use crate::model::types::{LogId, TypeConfig, Vote};

/// Peers that are tracked: far more than a cluster has members.
const PEERS_MAX: usize = 64;

/// The terms in an echo. With the marks of seven members, it then fits one packet and passes a link with a wrong MTU. The
/// connection's handshake has compared the older terms.
const ECHO_TERMS_MAX: usize = 16;

/// The candidate of a vote that only ends a term. A real member would take such a vote for its own candidacy.
const NO_MEMBER: u64 = 0;

/// The forks that a member has detected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForkStatus {
    /// The peers whose history contradicts this member's, with the first log index that is known to differ.
    pub peers: BTreeMap<MemberId, u64>,
    /// Set while this member is fenced: the index at which it differs from the side that has a quorum.
    pub fenced_at: Option<u64>,
}

/// A member's relation to a quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum QuorumRole {
    Leader,
    Follower,
    #[default]
    None,
}

/// What a member tells its peers about its log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HistoryReport {
    /// The sender leads, and a quorum has answered it recently.
    leads: bool,
    pub(crate) history: LogHistory,
}

wire_struct!(HistoryReport { leads, history });

impl ForkStatus {
    /// Updates the status from a peer's report, and returns the fork index if the peer must be refused. Pure.
    fn compare(
        &mut self,
        (own, role): (&LogHistory, QuorumRole),
        peer: MemberId,
        report: &HistoryReport,
    ) -> Option<u64> {
        let HistoryReport { leads, history } = report;
        if let Some(index) = own.fork_index(history) {
            self.record(role, peer, *leads, index);
            return Some(index);
        }
        self.peers.remove(&peer);
        if *leads && history.includes(own) {
            self.fenced_at = None;
        }
        // A fenced member needs proof of agreement: a leader that has forgotten the forked terms would overwrite
        // its data with a snapshot.
        let fenced_at = self.fenced_at?;
        if history.includes(own) || own.includes(history) {
            return None;
        }
        Some(fenced_at)
    }

    fn record(&mut self, role: QuorumRole, peer: MemberId, peer_leads: bool, index: u64) {
        if self.peers.len() < PEERS_MAX {
            self.peers.entry(peer).or_insert(index);
        }
        if peer_leads && role == QuorumRole::None {
            self.fenced_at.get_or_insert(index);
        }
    }

    /// The fact and the remedy, for the operator.
    pub(crate) fn advice(&self) -> Option<String> {
        if let Some(index) = self.fenced_at {
            return Some(format!(
                "this member is fenced: its history and the cluster's have forked at log index {index}, probably \
                 because a disk was rolled back, and only this member may have some acknowledged writes; save a \
                 snapshot of it, then remove the member (quorate admin remove) and let it rejoin"
            ));
        }
        let (peer, index) = self.peers.first_key_value()?;
        Some(format!(
            "the histories of this member and member {peer} have forked at log index {index}, probably because a \
             disk was rolled back; the side with a quorum continues, so start any stopped members, and see \
             \"Resolve a forked history\" in docs/guide/recovery.md"
        ))
    }
}

/// The content of the `history` note.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SavedState {
    pub(crate) history: LogHistory,
    pub(crate) fenced_at: Option<u64>,
}

/// A member's own history and what it knows about the histories of its peers.
#[derive(Default)]
pub(crate) struct ForkDetector {
    /// Updated by the log store, in the order of the log's writes.
    pub(crate) history: Arc<Mutex<LogHistory>>,
    /// What should be on disk; see [`LogHistory::checkpoint`].
    pub(crate) checkpoint: watch::Sender<LogHistory>,
    pub(crate) status: watch::Sender<ForkStatus>,
    /// Mirrors whether `status` lists any peer, so that the check for each frame takes no lock.
    has_forked_peers: AtomicBool,
    /// Refreshed with every round of echoes.
    pub(crate) role: Mutex<QuorumRole>,
    /// The commit index that each peer with the same history has reported.
    pub(crate) peer_commits: Mutex<BTreeMap<u64, u64>>,
    /// The last entry that a leader has reported to this process as committed.
    leader_commit: Mutex<Option<LogPosition>>,
    /// This member has declined an election since it last had a quorum.
    pub(crate) has_declined: AtomicBool,
    /// The last term in which this member has warned of a second leader.
    contested_term: AtomicU64,
    participation: Arc<Participation>,
}

impl ForkDetector {
    pub(crate) fn new(participation: Arc<Participation>) -> Self {
        Self { participation, ..Self::default() }
    }

    pub(crate) fn report(&self) -> HistoryReport {
        let leads = *self.role.lock() == QuorumRole::Leader;
        HistoryReport { leads, history: self.history.lock().clone() }
    }

    /// The report for an echo. It is complete while a fork is known, because a shorter one could hide that fork.
    pub(crate) fn recent_report(&self) -> HistoryReport {
        let mut report = self.report();
        if *self.status.borrow() == ForkStatus::default() {
            report.history.keep_newest(ECHO_TERMS_MAX);
        }
        report
    }

    /// Whether the history of `peer` is known to contradict this member's.
    pub(crate) fn is_forked_from(&self, peer: u64) -> bool {
        self.has_forked_peers.load(Ordering::Acquire)
            && self.status.borrow().peers.contains_key(&MemberId(peer))
    }

    /// Records the committed entry that an append reports.
    pub(crate) fn note_commit(&self, committed: Option<LogId>) {
        let mut known = self.leader_commit.lock();
        *known = known.max(committed.map(to_position));
    }

    /// Whether this member must discard a vote that it was granted, because its log ends at `last` before an entry that
    /// it knows to be committed. Only a voter whose disk has lost entries completes its quorum. openraft would then pass
    /// on a commit index that is not in the log.
    pub(crate) fn declines_election(&self, last: Option<LogId>) -> bool {
        let declines = last.map(to_position) < *self.leader_commit.lock();
        self.has_declined.fetch_or(declines, Ordering::AcqRel);
        declines
    }

    /// The vote to pass to openraft when `follower` has rejected an append under `own` because it holds `other`.
    ///
    /// A disk that was rolled back can vote twice, and so elect two leaders in one term. Neither vote outranks the
    /// other, so the follower would reject every append. A vote of the next term makes this member step down. That is
    /// safe only if the follower has reported a history that agrees with this member's.
    pub(crate) fn resolve_rejection(&self, follower: u64, own: Vote, other: Vote) -> Vote {
        if other.partial_cmp(&own).is_some() || !self.peer_commits.lock().contains_key(&follower) {
            return other;
        }
        let leader = other.leader_id();
        if self.contested_term.fetch_max(leader.term, Ordering::Relaxed) < leader.term {
            tracing::warn!(
                term = leader.term,
                other = %MemberId(leader.voted_for),
                "another member has led this term too, probably because a disk was rolled back; stepping down for a \
                 new election. To avoid this, replace a member instead of reverting its disk"
            );
        }
        Vote::new(leader.term + 1, NO_MEMBER)
    }

    pub(crate) fn retain(&self, keep: impl Fn(u64) -> bool) {
        self.peer_commits.lock().retain(|peer, _| keep(*peer));
        self.update(|status| status.peers.retain(|peer, _| keep(peer.0)));
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut ForkStatus)) {
        self.status.send_if_modified(|status| {
            let before = status.clone();
            change(status);
            self.has_forked_peers.store(!status.peers.is_empty(), Ordering::Release);
            self.participation.set(Restriction::Forked, status.fenced_at.is_some());
            *status != before
        });
    }
}

impl LocalMember {
    /// Restores the history and the fence before raft starts. The log store keeps the result up to date.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub(crate) fn load_history(&self, log: &Log) -> Result<Arc<Mutex<LogHistory>>, DataDirError> {
        let note = super::notes::read(self, Note::History);
        let saved: SavedState = serde_json::from_str(&note).unwrap_or_default();
        self.forks.checkpoint.send_replace(saved.history.clone());
        self.forks.update(|status| status.fenced_at = saved.fenced_at);
        let mut history = blocking(|| scan_history(log, saved.history))?;
        if let Some(applied) = self.machine.applied() {
            history.commit(to_position(applied));
        }
        *self.forks.history.lock() = history;
        Ok(self.forks.history.clone())
    }

    /// Compares a peer's history with this member's.
    ///
    /// # Errors
    /// When the two must not exchange raft messages.
    pub(crate) fn check_history(
        &self,
        peer: u64,
        report: &HistoryReport,
    ) -> Result<(), HandshakeRejection> {
        let forks = &self.forks;
        let (own, role, mut fork) = (forks.history.lock().clone(), *forks.role.lock(), None);
        forks.update(|status| fork = status.compare((&own, role), MemberId(peer), report));
        let mut commits = forks.peer_commits.lock();
        if let Some(index) = fork {
            commits.remove(&peer);
            let text = format!(
                "the histories of members {:x} and {peer:x} have forked at log index {index}",
                self.member
            );
            return Err(HandshakeRejection::new(text));
        }
        let HistoryReport { leads, history } = report;
        if let Some(committed) = history.committed()
            && commits.len() < PEERS_MAX
        {
            commits.insert(peer, committed.index);
        }
        if *leads {
            forks.history.lock().fill_from(history);
        }
        Ok(())
    }

    /// Whether an append puts an entry of a newer term at an index that this member has applied. openraft would
    /// acknowledge it without comparing. This covers the time between two echoes.
    pub(crate) fn overwrites_applied(
        &self,
        from: u64,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> bool {
        let Some(applied) = self.machine.applied().map(to_position) else { return false };
        if request.vote.leader_id().term <= applied.term {
            return false;
        }
        let overwrites = |it: &LogPosition| it.index <= applied.index && it.term > applied.term;
        // Only a committed entry proves a fork: a deposed leader may send an uncommitted one in a sound cluster.
        if let Some(committed) = request.leader_commit.map(to_position).filter(overwrites) {
            let role = *self.forks.role.lock();
            self.forks.update(|status| status.record(role, MemberId(from), true, committed.index));
            return true;
        }
        let entries = request.entries.iter().map(|entry| entry.log_id);
        request.prev_log_id.into_iter().chain(entries).any(|id| overwrites(&to_position(id)))
    }
}
