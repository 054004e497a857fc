//! Peer liveness checks: every member periodically sends an echo request to every other member.
//!
//! This opens each connection before it is needed, which pins the peer's incarnation. Two followers may otherwise
//! not talk until an election. If they first met then, a disk that was wiped in between would be accepted as the
//! old member, and its vote could elect a leader that lacks acknowledged writes. The echoes also detect dead
//! connections, and produce one log line when a member becomes unreachable and one when it is back.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use health::VoterSet;
use host::task::SpawnBoxed;
use openraft::async_runtime::watch::WatchReceiver;
use storage::Incarnation;
use store::MemberId;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::consensus::peer_progress::LagTracker;
use crate::model::codec::Wire;
use crate::model::participation::Restriction;
use crate::peer::high_water::HighWaterMark;
use crate::peer::message::EchoResponse;

/// Echo requests per election timeout, so that a dead connection is replaced before the followers that wait on it
/// for heartbeats start an election.
const ECHOES_PER_TIMEOUT: u32 = 4;

/// Runs the liveness checks for all other members, until the node stops.
pub(crate) async fn monitor_peers(shared: Arc<Shared>) {
    let mut membership = shared.role.clone();
    let (mut known, mut tasks) = (HashSet::new(), JoinSet::new());
    loop {
        let members = membership.borrow().membership_config.clone();
        for (id, _) in members.nodes() {
            if *id != shared.local.member && known.insert(*id) {
                tasks.spawn_boxed(monitor_peer(shared.clone(), *id));
            }
        }
        tokio::select! {
            Some(gone) = tasks.join_next() => {
                if let Ok(gone) = gone {
                    known.remove(&gone);
                }
            }
            changed = membership.changed() => {
                if changed.is_err() {
                    return;
                }
            }
        }
    }
}

/// Checks one peer until it is no longer a member, then returns its ID.
async fn monitor_peer(shared: Arc<Shared>, id: u64) -> u64 {
    let pause = shared.election_timeout / ECHOES_PER_TIMEOUT;
    let mut contact = Contact::new(Instant::now(), 2 * shared.election_timeout);
    let mut lags = LagTracker::default();
    while shared.is_member(id) {
        shared.note_high_water();
        shared.refresh_fork_detector();
        shared.clear_snapshot_shortage();
        lags.requested(Instant::now(), shared.write_progress.committed());
        let asked_at = Instant::now();
        let response = shared.pool.requests(id).echo(pause).await;
        let answers = response.is_some();
        lags.completed(answers);
        if let Ok(response) = EchoResponse::parse(&mut response.unwrap_or_default()) {
            note_applied(&shared, id, &response, &mut lags);
            shared.service.peers.record(id, &response, shared.log_end());
            shared.backoff.learn(asked_at, response.backoff);
            shared.placements.record(id, response.placement);
            shared.local.path(id).check_quiet(asked_at, shared.election_timeout);
        } else {
            shared.peer_progress.record_silence(id);
        }
        if answers {
            shared.local.traffic(id).answered();
            shared.pool.proposals(id).recover().await;
        }
        shared.local.restrict(Restriction::CutOff, shared.is_cut_off());
        match contact.note(Instant::now(), answers) {
            Some(ContactChange::Away) => report_unreachable(&shared, id),
            Some(ContactChange::Back) => {
                tracing::info!(peer = %MemberId(id), "member is reachable again");
                // If the peer has restarted unnoticed, the next proposal would go to a dead connection and time out.
                let then = Instant::now() - shared.election_timeout;
                shared.pool.proposals(id).give_up_if_silent(then).await;
            }
            None => {}
        }
        // An attempt that has timed out was pause enough, and the network may be back by now.
        let paused_from = if answers { Instant::now() } else { asked_at };
        tokio::time::sleep_until(paused_from + pause).await;
    }
    shared.peer_progress.forget(id);
    shared.service.peers.forget(id);
    id
}

fn note_applied(shared: &Shared, id: u64, response: &EchoResponse, lags: &mut LagTracker) {
    let applied = response.applied;
    let is_voter = shared.membership().voter_ids().any(|voter| voter == id);
    let measured = lags.lag(applied);
    // Writes are slowed for the sake of a voter's clients, and a tiebreaker has none.
    let lag = if is_voter && !response.placement.is_tiebreaker() { measured } else { None };
    shared.peer_progress.record(id, applied, lag);
    if shared.leadership.borrow().is_self {
        lags.log(id, lag.unwrap_or_default(), Instant::now());
    }
}

fn report_unreachable(shared: &Shared, id: u64) {
    // A member's name is known only after its first start.
    let member = shared.members().into_iter().find(|member| member.id.0 == id);
    let name = member.map(|member| member.name).filter(|name| !name.is_empty());
    let membership = shared.membership();
    let peer_urls = membership.get_node(&id).map(|peer| peer.peer_urls.join(","));
    tracing::warn!(
        peer = %MemberId(id),
        name,
        peer_urls,
        "member is unreachable; retrying until it responds"
    );
}

impl Shared {
    /// Whether this member is the leader and has lost its quorum. openraft does not step down then, and its
    /// heartbeats would keep the followers that it still reaches from voting for another leader and from telling
    /// their clients that there is no leader. Echoes continue, and end this state as soon as the quorum is back.
    fn is_cut_off(&self) -> bool {
        let leadership = *self.leadership.borrow();
        if !leadership.is_self || leadership.leader.is_some() {
            return false;
        }
        let answers = |id: &&u64| {
            **id == self.local.member
                || self.local.unanswered(**id).is_some_and(|it| it < 2 * self.election_timeout)
        };
        let membership = self.membership();
        let voters = VoterSet::joint(membership.get_joint_config());
        !voters.is_quorum(answers)
    }

    /// On the leader, raises the marks to the indexes that the members have acknowledged.
    fn note_high_water(&self) {
        let metrics = self.raft.metrics();
        let now = metrics.borrow_watched();
        let (Some(progress), Some(committed)) = (&now.replication, now.local_committed) else {
            return;
        };
        self.local.high_water.raise(progress.iter().filter_map(|(member, matching)| {
            let incarnation = Incarnation(now.membership_config.get_node(member)?.incarnation?);
            let index = matching.as_ref()?.index.min(committed.index);
            Some(HighWaterMark { member: *member, incarnation, index })
        }));
    }

    fn is_member(&self, id: u64) -> bool {
        self.raft.metrics().borrow_watched().membership_config.get_node(&id).is_some()
    }
}

/// A peer's reachability as last logged.
struct Contact {
    answered: Instant,
    /// Time without a response after which the peer is logged as unreachable.
    limit: Duration,
    is_unreachable: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum ContactChange {
    Away,
    Back,
}

impl Contact {
    fn new(now: Instant, limit: Duration) -> Self {
        Self { answered: now, limit, is_unreachable: false }
    }

    fn note(&mut self, now: Instant, answers: bool) -> Option<ContactChange> {
        if answers {
            self.answered = now;
            return std::mem::take(&mut self.is_unreachable).then_some(ContactChange::Back);
        }
        let is_news = !self.is_unreachable && now.duration_since(self.answered) >= self.limit;
        self.is_unreachable |= is_news;
        is_news.then_some(ContactChange::Away)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreachable_member_is_logged_once_and_again_when_it_returns() {
        let (now, second) = (Instant::now(), Duration::from_secs(1));
        let mut contact = Contact::new(now, 2 * second);
        assert_eq!(contact.note(now + second, false), None);
        assert_eq!(contact.note(now + second, true), None);
        assert_eq!(contact.note(now + 2 * second, false), None);
        assert_eq!(contact.note(now + 3 * second, false), Some(ContactChange::Away));
        assert_eq!(contact.note(now + 9 * second, false), None);
        assert_eq!(contact.note(now + 10 * second, true), Some(ContactChange::Back));
        assert_eq!(contact.note(now + 11 * second, true), None);
    }
}
