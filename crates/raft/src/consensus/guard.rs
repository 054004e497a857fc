//! A member's reactions to its own condition: it steers its clients away, abstains from elections, transfers
//! leadership, or stops.
//!
//! One task acts on the judge's verdicts and on restrictions. A removal, an abandoned join and quorum loss stop the
//! member through the functions here, so that they never wait behind a transfer.
//!
//! `agent/src/background/fork_alarm.rs` stays outside the guard because it proposes an alarm about another member.
//! Fatal errors stop the member where they occur. The `peer` layer is below the guard, and so stops a rolled-back or
//! superseded member itself.
//!
//! The guard never touches the disk, because a restriction may be about that disk.

mod handover;
mod resignation;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::FutureExt;
use futures::future::{Fuse, FusedFuture, join};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use transport::shedding::Shedding;

use self::resignation::resign_when_due;
use crate::consensus::Shared;
use crate::consensus::sampler::Sampler;
use crate::model::condition::Condition;
use crate::model::condition::judge::Judge;
use crate::model::condition::verdict::{Handover, Verdict};
use crate::model::participation::Restriction;
use crate::model::stop_reason::StopReason;

/// The judge's orders are further apart than a transfer takes.
const ORDERS_QUEUED_MAX: usize = 1;

/// Runs until the node stops. Verdicts keep coming while a transfer runs.
pub(crate) async fn guard(shared: Arc<Shared>, sampler: Sampler, judge: Judge) {
    let (orders, ordered) = mpsc::channel(ORDERS_QUEUED_MAX);
    join(follow_verdicts(&shared, &sampler, judge, orders), resign_when_due(&shared, ordered))
        .await;
}

async fn follow_verdicts(
    shared: &Shared,
    sampler: &Sampler,
    mut judge: Judge,
    orders: mpsc::Sender<Handover>,
) {
    let (mut probe, mut probe_outcome) = (Fuse::terminated(), None);
    let (mut reach, mut reach_outcome) = (Fuse::terminated(), None);
    loop {
        let sample = sampler.sample(probe_outcome.take(), reach_outcome.take());
        let mut verdict = judge.step(Instant::now(), &sample);
        if let Some(order) = verdict.handover.take() {
            // If the queue is full, a transfer is about to begin anyway.
            let _ = orders.try_send(order);
        }
        if verdict.wants_probe && probe.is_terminated() {
            probe = sampler.probe(shared.commit_empty_entry(sampler.limits.prompt_write)).fuse();
        }
        if verdict.wants_reach && reach.is_terminated() {
            reach = Box::pin(shared.reaches_quorum_promptly(0)).fuse();
        }
        let mut pause = std::pin::pin!(sampler.pause(&sample, verdict.condition.serves));
        publish(shared, verdict);
        loop {
            tokio::select! {
                biased;
                has_passed = &mut probe => probe_outcome = Some(has_passed),
                has_passed = &mut reach => reach_outcome = Some(has_passed),
                () = &mut pause => break,
            }
        }
    }
}

fn publish(shared: &Shared, verdict: Verdict) {
    let Verdict { condition, shedding, stands_aside, .. } = verdict;
    let before = std::mem::replace(&mut *shared.service.verdict.lock(), verdict);
    let is_stalled = condition.is_log_stalled || condition.is_database_stalled;
    shared.local.restrict(Restriction::DiskStalled, is_stalled);
    shared.local.restrict(Restriction::Lagging, condition.is_lagging);
    if stands_aside != before.stands_aside {
        shared.stand_aside(stands_aside);
    }
    log_stalls(shared, before.condition, condition);
    if shedding == before.shedding {
        return;
    }
    if before.shedding == Shedding::Off {
        shared.service.times_shed.fetch_add(1, Ordering::Relaxed);
        tracing::warn!(cause = cause(condition), "sending clients to the other members");
    }
    if shedding == Shedding::Off {
        tracing::info!("serving clients again");
    }
    shared.service.shedding.send_replace(shedding);
}

fn cause(condition: Condition) -> &'static str {
    if condition.is_disk_full {
        return "the disk is full";
    }
    if condition.is_log_stalled || condition.is_database_stalled {
        return "a disk is stalled";
    }
    if condition.is_leaderless {
        return "this member reaches no leader";
    }
    if condition.is_lagging {
        return "this member lags behind the others";
    }
    "this member transfers leadership because its disk is slow"
}

fn log_stalls(shared: &Shared, before: Condition, now: Condition) {
    let database = shared.local.machine.backend.directory();
    for (what, directory, was_stalled, is_stalled) in [
        ("raft log", shared.log.directory(), before.is_log_stalled, now.is_log_stalled),
        ("database", database, before.is_database_stalled, now.is_database_stalled),
    ] {
        let directory = directory.display();
        if is_stalled && !was_stalled {
            tracing::error!(%directory, "the disk of the {what} is stalled: no write completes; check the disk");
        }
        if was_stalled && !is_stalled {
            tracing::info!(%directory, "the disk of the {what} completes writes again");
        }
    }
}

/// Stops a member that has applied and recorded its own removal.
pub(crate) async fn stop_after_removal(shared: &Shared) {
    // Allow time to respond to the client, and for the peers to learn that the removal is committed.
    sleep(shared.election_timeout).await;
    shared.stopped(StopReason::Removed);
}

/// Stops a member at once when a seed reports its removal, or that the cluster was bootstrapped with its earlier disk.
pub(crate) fn stop_for_reported_removal(shared: &Shared) {
    shared.stopped(StopReason::Removed);
}

/// Stops a joining member whose cluster became unreachable before sending any data. The next start restores the
/// previous member's archive.
pub(crate) fn stop_for_abandoned_join(shared: &Shared) {
    shared.stopped(StopReason::Removed);
}

/// Stops a self-healing member after a lasting quorum loss, so that its next start can recover the cluster.
pub(crate) fn stop_for_quorum_loss(shared: &Shared) {
    shared.stopped(StopReason::QuorumLost);
}
