//! Delays the response to a change of users, alarms or members until the other members have applied the change.
//!
//! Every member admits requests by its own copy of that state. A commit needs only a quorum, and a follower learns of
//! it a moment after the leader, so a client that turns to another member at once would find the old state there.
//!
//! The wait is bounded and never fails the change. A member that misses it is not waited for again until it has caught up.
//! Replicas and tiebreakers may be far away, and are never waited for.

use std::time::Duration;

use futures::future::join_all;
use store::{AuthOp, Op};

use crate::consensus::Shared;
use crate::model::participation::Action;

/// How long a response waits for the other members.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The pause between two requests for a member's applied index.
const ASK_EVERY: Duration = Duration::from_millis(2);

/// Whether `op` changes which requests the members admit. A member that does not know a new token catches up first.
pub(crate) fn changes_admission(op: &Op) -> bool {
    match op {
        Op::Auth(change) => !matches!(change, AuthOp::Authenticate { .. }),
        Op::Alarm(_) => true,
        Op::V2(request) => store::v2::auth_paths::is_changed_by(&request.write),
        _ => false,
    }
}

impl Shared {
    /// Waits until the other members that run have applied all that this member has, for at most [`WAIT_MAX`].
    pub(crate) async fn propagate(&self) {
        // The others no longer respond to a member that was removed.
        if !self.local.may(Action::CallMembers) {
            return;
        }
        let index = self.local.machine.applied_index().unwrap_or_default();
        let mut others = self.members();
        others.retain(|it| {
            it.id.0 != self.local.member
                && it.is_started()
                && !it.is_replica
                && !it.is_tiebreaker()
                && !self.peer_progress.is_overdue(it.id.0)
        });
        join_all(others.iter().map(|it| self.await_applied(it.id.0, index))).await;
    }

    async fn await_applied(&self, peer: u64, index: u64) {
        let link = self.pool.requests(peer);
        let applying = async {
            while link.applied_index().await.is_some_and(|applied| applied < index) {
                tokio::time::sleep(ASK_EVERY).await;
            }
        };
        if tokio::time::timeout(WAIT_MAX, applying).await.is_err() {
            self.peer_progress.record_overdue(peer, index);
        }
    }
}
