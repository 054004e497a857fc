//! The other members' latest echo responses.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::headroom::{LogEnd, PeerHeadroom};
use crate::model::condition::Condition;
use crate::model::condition::sample::{Peer, PeerState, Report};
use crate::peer::LocalMember;
use crate::peer::message::EchoResponse;

/// The latest report of each peer.
pub(crate) struct PeerReports {
    reports: Mutex<BTreeMap<u64, Report>>,
    headrooms: Mutex<BTreeMap<u64, PeerHeadroom>>,
    /// The time without a response after which a peer is silent.
    silent_after: Duration,
}

impl PeerReports {
    pub(super) fn new(silent_after: Duration) -> Self {
        Self { reports: Mutex::default(), headrooms: Mutex::default(), silent_after }
    }

    /// Records an echo response that arrives when this member's log ends at `end`.
    pub(crate) fn record(&self, peer: u64, response: &EchoResponse, end: LogEnd) {
        let EchoResponse { applied, condition, log_speed, headroom_bytes, do_writes_wait, .. } =
            *response;
        let (received, priority) = (Instant::now(), response.placement.priority());
        let report = Report { received, applied, condition, log_speed, priority, do_writes_wait };
        self.reports.lock().insert(peer, report);
        self.headrooms.lock().entry(peer).or_default().record(headroom_bytes, applied, end);
    }

    /// Forgets a peer that was removed.
    pub(crate) fn forget(&self, peer: u64) {
        self.reports.lock().remove(&peer);
        self.headrooms.lock().remove(&peer);
    }

    /// See [`PeerHeadroom::covers`].
    pub(super) fn headroom_covers(&self, peer: u64, appended_bytes: u64) -> bool {
        self.headrooms.lock().get(&peer).is_none_or(|headroom| headroom.covers(appended_bytes))
    }

    /// A peer's recent report; `None` if the peer is silent.
    pub(crate) fn condition(&self, peer: u64) -> Option<Condition> {
        let report = self.reports.lock().get(&peer).copied()?;
        (report.received.elapsed() < self.silent_after).then_some(report.condition)
    }

    /// The peer that has most recently reported that it leads and commits promptly, unless it has fallen silent.
    pub(crate) fn reported_leader(&self) -> Option<u64> {
        let reports = self.reports.lock();
        let leading = reports.iter().filter(|(_, report)| {
            report.condition.commits_promptly && report.received.elapsed() < self.silent_after
        });
        leading.max_by_key(|(_, report)| report.received).map(|(id, _)| *id)
    }

    /// What `local` knows of a peer now.
    pub(crate) fn peer(&self, id: u64, local: &LocalMember) -> Peer {
        let report = self.reports.lock().get(&id).copied();
        Peer { id, state: self.state(id, report, local), report }
    }

    fn state(&self, id: u64, report: Option<Report>, local: &LocalMember) -> PeerState {
        if let Some(report) = report
            && report.received.elapsed() < self.silent_after
        {
            return PeerState::Reports(report.condition);
        }
        if local.path(id).is_refused() {
            return PeerState::Down;
        }
        // The peer has just accepted a new connection, or was only just added and has not been asked for long.
        if local.unanswered(id).is_some_and(|silence| silence < self.silent_after) {
            return PeerState::Responds;
        }
        PeerState::Silent
    }
}
