//! Carries out the judge's orders to transfer leadership, and logs the results.

use std::cmp::Reverse;
use std::sync::atomic::Ordering;

use store::MemberId;

use crate::consensus::Shared;
use crate::model::condition::verdict::{Handover, HandoverCause};

/// Transfers leadership if there is a successor, and otherwise keeps leading.
pub(super) async fn carry_out(shared: &Shared, order: Handover) {
    let Handover { cause, unfit, waiting_bytes } = order;
    let leadership = *shared.leadership.borrow();
    if !leadership.is_self {
        return;
    }
    let unfit: Vec<MemberId> = unfit.into_iter().map(MemberId).collect();
    let (own_last_index, mut lacks_entries) = (shared.last_log_index(), false);
    let successor = match cause {
        HandoverCause::StalledLog => {
            shared.stalls.fetch_add(1, Ordering::Relaxed);
            // Any voter with a working disk does better, whatever its links.
            shared.best_successor(&unfit)
        }
        HandoverCause::BlockedCommits => {
            // It may get no more entries, so only the longest log wins the votes of the others.
            let proven = shared.proven_successors(&unfit, waiting_bytes).await;
            let longest = proven.into_iter().min_by_key(|voter| Reverse(voter.last_index));
            lacks_entries = longest.is_some_and(|voter| voter.last_index < own_last_index);
            longest.map(|voter| voter.id)
        }
        HandoverCause::SlowLog | HandoverCause::Priority => {
            shared.proven_successors(&unfit, waiting_bytes).await.first().map(|voter| voter.id)
        }
    };
    if shared.leadership.borrow().term != leadership.term {
        return;
    }
    log_decision(cause, successor);
    let Some(successor) = successor else { return };
    // A tiebreaker only passes on a leadership that an election has given it.
    if cause != HandoverCause::Priority || shared.placements.own.priority() > 0 {
        shared.backoff.automatic.begin();
    }
    let limit = 2 * shared.election_timeout;
    if cause == HandoverCause::BlockedCommits {
        shared.backoff.links.begin();
    }
    let outcome = if lacks_entries {
        shared.transfer_without_entries(successor, limit).await
    } else {
        shared.transfer(successor, limit).await
    };
    match outcome {
        Ok(()) => tracing::info!(%successor, "leadership transferred"),
        // A successor that lacks entries declines or loses, and the followers then elect a leader themselves.
        Err(_) if !shared.leadership.borrow().is_self => tracing::info!("another member leads"),
        Err(error) => tracing::warn!(%successor, %error, "leadership transfer failed"),
    }
}

fn log_decision(cause: HandoverCause, successor: Option<MemberId>) {
    let (fault, remedy) = match cause {
        HandoverCause::StalledLog => ("raft log writes are stalled", "check the disk"),
        HandoverCause::SlowLog => ("raft log fsyncs are slow", "check the disk"),
        HandoverCause::BlockedCommits => (
            "writes wait on the links to the followers",
            "check this host's network for packet loss and a wrong MTU",
        ),
        HandoverCause::Priority => (
            "another voter has a higher leader priority",
            "check that voter's network for a wrong MTU",
        ),
    };
    match (successor, cause) {
        (None, HandoverCause::StalledLog) => {
            tracing::error!("{fault}, and no other member can take over leadership; {remedy}");
        }
        (None, _) => tracing::warn!(
            "keeping leadership although {fault}: no successor reaches a quorum with large messages; {remedy}"
        ),
        (Some(successor), HandoverCause::Priority) => {
            tracing::info!(%successor, "{fault}: transferring leadership");
        }
        (Some(successor), HandoverCause::StalledLog) => {
            tracing::error!(%successor, "{fault}: transferring leadership; {remedy}");
        }
        (Some(successor), _) => {
            tracing::warn!(%successor, "{fault}: transferring leadership; {remedy}");
        }
    }
}
