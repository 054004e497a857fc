//! The condition of the other members, as their echo responses report it.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::model::condition::Condition;

/// Election timeouts without a response after which a peer is silent, and its last report no longer counts.
const SILENT_AFTER_TIMEOUTS: u32 = 2;

/// The latest report of each peer.
#[derive(Default)]
pub(crate) struct PeerReports(Mutex<BTreeMap<u64, Report>>);

#[derive(Clone, Copy)]
struct Report {
    received: Instant,
    applied: u64,
    condition: Option<Condition>,
    /// When the first report with this applied index arrived.
    advanced_at: Instant,
    /// When the first of the consecutive reports with [`Condition::commits_promptly`] arrived.
    prompt_since: Option<Instant>,
}

/// A period in which every report of a leader has said that it commits promptly.
#[derive(Clone, Copy, Debug)]
pub(super) struct PromptPeriod {
    pub(super) since: Instant,
    /// When the latest report arrived.
    pub(super) until: Instant,
    /// When the leader last reported a new applied index.
    pub(super) advanced_at: Instant,
}

/// What this member knows of a peer now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PeerState {
    Reports(Condition),
    /// The peer responds, and its release reports no condition.
    Responds,
    /// The peer's host refuses connections, so the peer does not run.
    Down,
    /// Nothing comes back. The peer may be serving on the other side of a partition.
    Silent,
}

impl PeerState {
    /// Whether the peer's echo responses arrive in time.
    pub(super) fn responds(self) -> bool {
        matches!(self, Self::Reports(_) | Self::Responds)
    }

    /// Whether the peer can be expected to acknowledge new entries.
    pub(super) fn stores_entries(self) -> bool {
        match self {
            Self::Reports(condition) => !condition.is_log_stalled,
            Self::Responds => true,
            Self::Down | Self::Silent => false,
        }
    }
}

impl PeerReports {
    /// Records an echo response. Releases up to 0.4 report no condition.
    pub(crate) fn record(&self, peer: u64, applied: u64, condition: Option<Condition>) {
        let (received, mut reports) = (Instant::now(), self.0.lock());
        let previous = reports.get(&peer).copied();
        let advanced_at = match previous {
            Some(previous) if previous.applied == applied => previous.advanced_at,
            _ => received,
        };
        let mut prompt_since = None;
        if condition.is_some_and(|condition| condition.commits_promptly) {
            prompt_since = previous.and_then(|previous| previous.prompt_since).or(Some(received));
        }
        reports.insert(peer, Report { received, applied, condition, advanced_at, prompt_since });
    }

    /// `None` unless the peer's latest report, however old, says that it commits promptly.
    pub(super) fn prompt_period(&self, peer: u64) -> Option<PromptPeriod> {
        let report = self.0.lock().get(&peer).copied()?;
        let since = report.prompt_since?;
        Some(PromptPeriod { since, until: report.received, advanced_at: report.advanced_at })
    }

    /// Forgets a peer that was removed.
    pub(crate) fn forget(&self, peer: u64) {
        self.0.lock().remove(&peer);
    }
}

impl Shared {
    pub(super) fn peer_state(&self, peer: u64) -> PeerState {
        let limit = SILENT_AFTER_TIMEOUTS * self.election_timeout;
        let report = self.service.peers.0.lock().get(&peer).copied();
        let is_refused = self.local.path(peer).is_refused();
        if let Some(report) = report
            && report.received.elapsed() < limit
        {
            return report.condition.map_or(PeerState::Responds, PeerState::Reports);
        }
        if is_refused {
            return PeerState::Down;
        }
        // Release 0.1 has no echo, and a peer that was only just added has not been asked for long.
        if self.local.unanswered(peer).is_some_and(|silence| silence < limit) {
            return PeerState::Responds;
        }
        PeerState::Silent
    }

    /// A peer's recent report; `None` if the peer is silent or its release reports no condition.
    pub(crate) fn peer_condition(&self, peer: u64) -> Option<Condition> {
        let report = self.service.peers.0.lock().get(&peer).copied()?;
        if report.received.elapsed() >= SILENT_AFTER_TIMEOUTS * self.election_timeout {
            return None;
        }
        report.condition
    }

    /// Whether a peer has recently reported that it is impaired.
    pub(crate) fn is_peer_impaired(&self, peer: u64) -> bool {
        self.peer_condition(peer).is_some_and(Condition::is_impaired)
    }

    /// The highest index that a peer has reported as applied; 0 without a report. An old report counts too, because
    /// the congestion that delays entries also delays echoes.
    pub(super) fn highest_applied_by_peers(&self) -> u64 {
        let reports = self.service.peers.0.lock();
        reports.values().map(|report| report.applied).max().unwrap_or_default()
    }
}
