//! Peer liveness checks: every member periodically sends an echo request to every other member.
//!
//! This opens each connection before it is needed, which pins the peer's incarnation. Two followers may otherwise
//! not talk until an election. If they first met then, a disk that was wiped in between would be accepted as the
//! old member, and its vote could elect a leader that lacks acknowledged writes. The echoes also detect dead
//! connections, and produce one log line when a member becomes unreachable and one when it is back.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;
use store::MemberId;
use tokio::task::JoinSet;

use crate::node::Shared;

/// Echo requests per election timeout, so that a dead connection is replaced before the followers that wait on it
/// for heartbeats start an election.
const QUESTIONS: u32 = 4;

/// Runs the liveness checks for all other members, until the node stops.
pub(crate) async fn keep_in_touch(shared: Arc<Shared>) {
    let mut membership = shared.raft.server_metrics();
    let (mut known, mut tasks) = (HashSet::new(), JoinSet::new());
    loop {
        let members = membership.borrow_watched().membership_config.clone();
        for (id, _) in members.nodes() {
            if *id != shared.local.member && known.insert(*id) {
                tasks.spawn(keep_in_touch_with(shared.clone(), *id));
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
async fn keep_in_touch_with(shared: Arc<Shared>, id: u64) -> u64 {
    let pause = shared.election_timeout / QUESTIONS;
    let mut contact = Contact::new(Instant::now(), 2 * shared.election_timeout);
    while shared.is_member(id) {
        shared.note_high_water();
        shared.refresh_fork_detector();
        let answers = shared.pool.requests(id).is_answered(pause).await;
        if answers {
            shared.local.traffic(id).answered();
            shared.pool.proposals(id).recover().await;
        }
        shared.local.is_cut_off.store(shared.is_cut_off(), Ordering::Relaxed);
        match contact.note(Instant::now(), answers) {
            Some(Turn::Away) => report_away(&shared, id),
            Some(Turn::Back) => tracing::info!(peer = %MemberId(id), "member is reachable again"),
            None => {}
        }
        tokio::time::sleep(pause).await;
    }
    id
}

fn report_away(shared: &Shared, id: u64) {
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
        let mut sets = membership.get_joint_config().iter();
        sets.any(|voters| voters.iter().filter(answers).count() <= voters.len() / 2)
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
    is_away: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum Turn {
    Away,
    Back,
}

impl Contact {
    fn new(now: Instant, limit: Duration) -> Self {
        Self { answered: now, limit, is_away: false }
    }

    fn note(&mut self, now: Instant, answers: bool) -> Option<Turn> {
        if answers {
            self.answered = now;
            return std::mem::take(&mut self.is_away).then_some(Turn::Back);
        }
        let is_news = !self.is_away && now.duration_since(self.answered) >= self.limit;
        self.is_away |= is_news;
        is_news.then_some(Turn::Away)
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
        assert_eq!(contact.note(now + 3 * second, false), Some(Turn::Away));
        assert_eq!(contact.note(now + 9 * second, false), None);
        assert_eq!(contact.note(now + 10 * second, true), Some(Turn::Back));
        assert_eq!(contact.note(now + 11 * second, true), None);
    }
}
