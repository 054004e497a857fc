//! The node's background work: proposals that time out, members that wait for their vote or
//! have been removed.

use std::sync::Arc;

use bytes::Bytes;
use openraft::async_runtime::watch::WatchReceiver;

use crate::machine::blocking;
use crate::members::PROMOTION_PAUSE;
use crate::node::Shared;
use crate::peer::Kind;
use crate::stop_reason::StopReason;

/// Ends the waiting of clients whose time is over.
pub(crate) async fn expire_proposals(shared: Arc<Shared>) {
    shared.local.machine.waiters.expire().await;
}

/// Looks after the members for as long as something is due.
pub(crate) async fn tend_members(shared: Arc<Shared>) {
    loop {
        shared.local.machine.members_to_tend.notified().await;
        while shared.leadership.borrow().is_self && shared.tend_members().await {
            tokio::time::sleep(PROMOTION_PAUSE).await;
        }
    }
}

/// Keeps the links and addresses of peers in step with the membership.
pub(crate) async fn follow_membership(shared: Arc<Shared>) {
    let mut metrics = shared.raft.server_metrics();
    loop {
        let membership = metrics.borrow_watched().membership_config.clone();
        for (id, peer) in membership.nodes() {
            shared.pool.learn(*id, peer);
        }
        if let Some(reason) = shared.local.disowned(&membership) {
            return shared.stopped(StopReason::Failed(reason));
        }
        shared.pool.retain(|id| membership.get_node(&id).is_some());
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// Forgets the disks of members that were removed, and ends this member when it is one of them.
pub(crate) async fn follow_removals(shared: Arc<Shared>) {
    let local = &shared.local;
    let mut has_pruned = false;
    loop {
        has_pruned = has_pruned || prune_archives(&shared);
        local.machine.membership_applied.notified().await;
        for (member, _) in local.data_dir.pins() {
            if local.machine.is_removed(member.0)
                && let Err(error) = tokio::task::block_in_place(|| local.data_dir.unpin(member))
            {
                tracing::warn!(%member, %error, "the pin of a removed member stays");
            }
        }
        if local.is_removed() {
            if !local.learn_of_removal() {
                continue;
            }
            // With others that were removed as well it might be a majority of what it knows.
            shared.stand_for_election(false);
            // The answer to the client goes out first, and the others learn that it is decided.
            tokio::time::sleep(shared.election_timeout).await;
            return shared.stopped(StopReason::Removed);
        }
    }
}

/// Lets old archives go once this member has its vote; not before, because until then what it was
/// may be all there is of it.
fn prune_archives(shared: &Shared) -> bool {
    let local = &shared.local;
    let votes = local.machine.membership.read().stored.voter_ids().any(|id| id == local.member);
    if votes && let Err(error) = blocking(|| local.data_dir.prune_archives()) {
        tracing::warn!(%error, "old archives stay");
    }
    votes
}

/// A member that was removed while it could not hear of it is not told by anybody: a leader keeps
/// no connection to it, and as a learner it does not stand for election. So it asks the others, of
/// whom one will refuse it.
pub(crate) async fn ask_when_forgotten(shared: Arc<Shared>) {
    let mut membership = shared.raft.server_metrics();
    loop {
        if others(&shared).is_empty() && membership.changed().await.is_err() {
            return;
        }
        tokio::time::sleep(shared.election_timeout).await;
        if shared.leadership.borrow().is_self
            || shared.local.silence() < 2 * shared.election_timeout
        {
            continue;
        }
        for other in others(&shared) {
            // Only a refusal of the connection counts, and the link sees to that.
            let _ = shared
                .pool
                .requests(other)
                .request(Kind::ReadIndex, Bytes::new(), shared.election_timeout)
                .await;
        }
    }
}

/// The other members, by the newest membership in the log.
fn others(shared: &Shared) -> Vec<u64> {
    let ids = shared.membership();
    ids.nodes().map(|(id, _)| *id).filter(|id| *id != shared.local.member).collect()
}
