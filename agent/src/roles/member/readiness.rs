//! When the client ports open: once this member has applied what was committed when it started. Before that it
//! would answer with keys missing, and a watch would get old writes as new events.
//!
//! A member that cannot catch up serves the data it has, as etcd does, but only if it has caught up once before.
//! A joining member has nothing or a fragment of the history, and would report acknowledged keys as absent.
//!
//! A member that was added as a voter rejects requests like a learner until the leader promotes it. etcd has no such
//! interval, so the ports also wait for that promotion, and the member does not report readiness without it.

use std::time::Duration;

use api::Error;
use raft::{Node, VotingStatus};
use tokio::sync::oneshot;

use crate::member::Member;

/// How long there may be no leader before the member serves what it has (etcd's `WaitClusterReadyTimeout`).
const LEADERLESS_MAX: Duration = Duration::from_secs(5);

/// Read index requests in a row that may fail before the leader counts as unreachable.
const UNANSWERED_MAX: usize = 2;

/// How long the first start waits for its flush, which a full disk holds up.
const FLUSH_MAX: Duration = Duration::from_secs(2);

/// How long the ports wait for a promotion, and how often it is checked.
const PROMOTION_WAIT_MAX: Duration = Duration::from_secs(5);
const PROMOTION_CHECK_EVERY: Duration = Duration::from_millis(20);

/// The kind of the operator wait of a member that has neither data nor a leader.
pub(super) const NO_DATA: &str = "no_data";

/// Returns true when `publishing` completes: its entry went through the log, so all earlier entries are
/// applied here. Returns false if the member cannot catch up and serves its local data; `publishing` then
/// continues.
pub async fn wait(member: &Member, publishing: impl Future<Output = ()>) -> bool {
    let node = &member.node;
    let is_first_start = !has_caught_up_once(node);
    let is_published = tokio::select! {
        biased;
        () = publishing => true,
        () = leaderless(node) => false,
        () = unanswered(member) => false,
    };
    node.waits().clear(NO_DATA);
    if is_published {
        let _ = tokio::time::timeout(PROMOTION_WAIT_MAX, promoted(node)).await;
    }
    if is_first_start {
        // Clients that see this member serve expect the others to list it.
        tokio::join!(flush(node), node.propagate());
    }
    is_published
}

/// Returns once this member no longer waits for its automatic promotion.
pub async fn promoted(node: &Node) {
    while node.voting_status() == VotingStatus::Joining {
        tokio::time::sleep(PROMOTION_CHECK_EVERY).await;
    }
}

/// Every member publishes its name through the log before it first serves, and member IDs are never reused. A
/// restored or imported database has the names from the start.
fn has_caught_up_once(node: &Node) -> bool {
    node.store().read(|store| store.member(node.member_id()).is_some())
}

/// Makes [`has_caught_up_once`] survive a crash.
async fn flush(node: &Node) {
    let (done, flushed) = oneshot::channel();
    // A database that fails stops the member by itself.
    node.backend().flush(Box::new(move |outcome| drop(done.send(outcome))));
    let _ = tokio::time::timeout(FLUSH_MAX, flushed).await;
}

/// Returns when there has been no leader for [`LEADERLESS_MAX`] and this member has data to serve.
async fn leaderless(node: &Node) {
    let mut leadership = node.leadership();
    // The waits fail only when the node has stopped.
    while leadership.wait_for(|now| now.leader.is_none()).await.is_ok() {
        let elected = leadership.wait_for(|now| now.leader.is_some());
        if tokio::time::timeout(LEADERLESS_MAX, elected).await.is_ok() {
            node.waits().clear(NO_DATA);
        } else if has_caught_up_once(node) {
            return tracing::warn!(
                "no leader: serving clients from local data, which may be stale"
            );
        } else {
            let message = "this member has not received the cluster's data yet and there is no leader, so it \
                           serves no clients; start a quorum of the members, or check that they can reach this one";
            node.waits().report(NO_DATA, message);
        }
    }
    std::future::pending().await
}

/// Returns when this member has data to serve and the leader is unreachable or the disk is full; or when the member
/// has caught up and the log accepts no new entries.
async fn unanswered(member: &Member) {
    let node = &member.node;
    let (mut unanswered, mut has_logged) = (0, false);
    while unanswered < UNANSWERED_MAX {
        let applied = node.status().applied_index;
        let Err(error) = node.read_index().await else {
            tokio::time::sleep(LEADERLESS_MAX).await;
            return tracing::warn!(
                "the raft log accepts no new entries: serving clients from the existing data"
            );
        };
        // The applied index stands still while a snapshot is received.
        let is_behind = error == Error::TimeoutWaitAppliedIndex && member.disk_has_space();
        if is_behind || node.status().applied_index > applied {
            unanswered = 0;
            if !std::mem::replace(&mut has_logged, true) {
                tracing::info!(applied, "catching up with the leader before serving clients");
            }
        } else if has_caught_up_once(node) {
            unanswered += 1;
        } else {
            tokio::time::sleep(LEADERLESS_MAX).await;
        }
    }
    tracing::warn!(
        "the leader is unreachable: serving clients from local data, which may be stale"
    );
}
