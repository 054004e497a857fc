//! The node's background work: proposals that time out, members that wait for their vote or
//! have been removed.

use std::sync::Arc;

use bytes::Bytes;
use host::task::blocking;

use super::Controller;
use crate::consensus::Shared;
use crate::consensus::guard::stop_after_removal;
use crate::membership::members::PROMOTION_PAUSE;
use crate::model::stop_reason::StopReason;
use crate::peer::Kind;

/// Times out proposals whose deadline has passed.
pub(crate) async fn expire_proposals(shared: Arc<Shared>) {
    shared.local.machine.waiters.expire().await;
}

/// Runs the leader's membership tasks whenever any are pending.
pub(crate) async fn maintain_members(controller: Arc<Controller>) {
    loop {
        controller.shared.local.machine.members_to_tend.notified().await;
        while controller.shared.leadership.borrow().is_self && controller.maintain_members().await {
            tokio::time::sleep(PROMOTION_PAUSE).await;
        }
    }
}

/// Keeps the links and addresses of peers in step with the membership.
pub(crate) async fn follow_membership(shared: Arc<Shared>) {
    let mut metrics = shared.role.clone();
    loop {
        let membership = metrics.borrow().membership_config.clone();
        for (id, peer) in membership.nodes() {
            shared.pool.learn(*id, peer);
        }
        shared.placements.follow(&membership);
        if let Some(reason) = shared.local.incarnation_mismatch(&membership) {
            return shared.stopped(StopReason::Failed(reason));
        }
        shared.pool.retain(|id| membership.get_node(&id).is_some());
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// Deletes the pinned incarnations of removed members, and stops this member if it was removed.
pub(crate) async fn follow_removals(shared: Arc<Shared>) {
    let local = &shared.local;
    let mut has_pruned = false;
    loop {
        if !has_pruned {
            has_pruned = prune_archives(&shared);
        }
        local.machine.membership_applied.notified().await;
        for (member, _) in local.data_dir.pins() {
            if local.machine.is_removed(member.0)
                && let Err(error) = host::task::blocking(|| local.data_dir.unpin(member))
            {
                tracing::warn!(%member, %error, "cannot delete the pinned incarnation of a removed member");
            }
        }
        if local.is_removed() {
            if !local.learn_of_removal() {
                continue;
            }
            return stop_after_removal(&shared).await;
        }
    }
}

/// Prunes old archives once this member is a voter, or a replica that has caught up. Until then an archive may be the only
/// copy of its data.
fn prune_archives(shared: &Shared) -> bool {
    let local = &shared.local;
    let own = shared.members().into_iter().find(|member| member.id.0 == local.member);
    let has_data = own.is_some_and(|own| own.votes || (own.is_replica && own.is_started()));
    if has_data && let Err(error) = blocking(|| local.data_dir.prune_archives()) {
        tracing::warn!(%error, "cannot delete old archives");
    }
    has_data
}

/// Detects a removal that happened while this member was unreachable. The leader keeps no connection to a removed
/// member, and a learner starts no elections, so nothing else would reveal it. While there is no leader contact,
/// this task contacts the peers, which reject a removed member.
pub(crate) async fn ask_when_forgotten(shared: Arc<Shared>) {
    let mut membership = shared.role.clone();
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
            // Only a rejected connection matters, and the link handles that.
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
