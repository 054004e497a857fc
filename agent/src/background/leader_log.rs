//! Logs and counts leader changes.

use std::sync::Arc;

use raft::Leadership;
use store::MemberId;

use crate::member::Member;

/// What a new [`Leadership`] means to an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LeaderEvent {
    /// This member has lost contact with the leader, or an election has begun.
    Lost,
    /// The leader of the same term is heard again, so there was no election.
    FoundAgain(MemberId),
    /// The given member leads a term in which no leader was known.
    Elected(MemberId),
}

#[derive(Debug, Default)]
struct LeaderTracker {
    has_leader: bool,
    /// The last known leader with its term. Outlasts a loss of contact.
    last: Option<(MemberId, u64)>,
}

/// Follows the leadership until the node stops.
pub async fn run(member: Arc<Member>) {
    let mut leadership = member.node.leadership();
    let mut tracker = LeaderTracker::default();
    loop {
        let current = *leadership.borrow_and_update();
        let Leadership { term, is_self, .. } = current;
        match tracker.observe(current) {
            None => {}
            Some(LeaderEvent::Lost) => tracing::warn!(term, "no leader"),
            Some(LeaderEvent::FoundAgain(leader)) => {
                tracing::info!(%leader, term, is_self, "the same leader is back");
            }
            Some(LeaderEvent::Elected(leader)) => {
                member.metrics.leader_changed();
                tracing::info!(%leader, term, is_self, "leader changed");
            }
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

impl LeaderTracker {
    fn observe(&mut self, current: Leadership) -> Option<LeaderEvent> {
        let had_leader = std::mem::replace(&mut self.has_leader, current.leader.is_some());
        let Some(leader) = current.leader else {
            return had_leader.then_some(LeaderEvent::Lost);
        };
        let previous = self.last.replace((leader, current.term));
        if previous != self.last {
            return Some(LeaderEvent::Elected(leader));
        }
        (!had_leader).then_some(LeaderEvent::FoundAgain(leader))
    }
}

#[cfg(test)]
mod tests {
    use super::LeaderEvent::{Elected, FoundAgain, Lost};
    use super::*;

    /// Regression: a follower with a full disk kept losing contact with its leader, and counted each return as a change.
    #[test]
    fn only_an_election_is_a_leader_change() {
        let (a, b) = (MemberId(1), MemberId(2));
        let mut tracker = LeaderTracker::default();
        for (leader, term, expected) in [
            (None, 1, None),
            (Some(a), 2, Some(Elected(a))),
            (Some(a), 2, None),
            (None, 2, Some(Lost)),
            (Some(a), 2, Some(FoundAgain(a))),
            (None, 3, Some(Lost)),
            (Some(a), 3, Some(Elected(a))),
            (Some(b), 4, Some(Elected(b))),
        ] {
            let event = tracker.observe(Leadership { leader, term, ..Leadership::default() });
            assert_eq!(event, expected, "{leader:?} in term {term}");
        }
    }
}
