//! Logs and counts leader changes.

use std::sync::Arc;

use raft::Leadership;

use crate::member::Member;

/// Follows the leadership until the node stops.
pub async fn run(member: Arc<Member>) {
    let mut leadership = member.node.leadership();
    let mut known = Leadership::default();
    loop {
        let current = *leadership.borrow_and_update();
        note(&member, &known, &current);
        known = current;
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

fn note(member: &Member, known: &Leadership, current: &Leadership) {
    if known.leader == current.leader {
        return;
    }
    match current.leader {
        Some(leader) => {
            member.metrics.leader_changed();
            tracing::info!(%leader, term = current.term, is_self = current.is_self, "leader changed");
        }
        None => tracing::warn!(term = current.term, "no leader"),
    }
}
