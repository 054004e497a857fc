//! A member's reactions to its own condition: it abstains from elections, transfers leadership, or stops.
//!
//! One task reacts to restrictions. The detectors of a leader's stalled or slow log, a removal, an abandoned join
//! and quorum loss have their own timing, and call their reaction directly, so that it never waits behind a transfer
//! of that task.
//!
//! `agent/src/background/fork_alarm.rs` stays outside the guard because it proposes an alarm about another member.
//! Fatal errors stop the member where they occur. The `peer` layer is below the guard, and so stops a rolled-back or
//! superseded member itself.
//!
//! The guard never touches the disk, because a restriction may be about that disk.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::future::join_all;
use store::MemberId;
use tokio::time::sleep;

use crate::consensus::Shared;
use crate::model::participation::{Action, Restriction, Verdict};
use crate::model::stop_reason::StopReason;
use crate::peer::CAN_LEAD;

/// How long the cluster must be without a leader before a member campaigns as a last resort.
const LAST_RESORT_AFTER: Duration = Duration::from_secs(5);

/// The delay after a failed leadership transfer.
const RESIGN_RETRY: Duration = Duration::from_secs(5);

/// The timeout of a member's response to [`CAN_LEAD`].
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The operator wait of a corrupt leader that finds no successor. It sends no snapshots, so a follower that needs
/// one cannot become that successor.
const CORRUPT_LEADER: &str = "corrupt_leader";
const CORRUPT_LEADER_MESSAGE: &str = "this member's data is corrupt (alarm CORRUPT) and no other member is up to date \
    enough to take over leadership; start the members that are down, or restore a backup";

/// Runs until the node stops.
pub(crate) async fn guard(shared: Arc<Shared>) {
    let participation = &shared.local.machine.participation;
    let mut leadership = shared.leadership.subscribe();
    let (mut is_last_resort, mut has_failed) = (false, false);
    loop {
        let current = *leadership.borrow_and_update();
        let campaign = participation.verdict(Action::Campaign);
        if campaign != Verdict::LastResort || current.leader.is_some() {
            is_last_resort = false;
        }
        shared.allow_campaign(campaign == Verdict::Allowed || is_last_resort);
        let must_resign = current.is_self && !participation.may(Action::KeepLeadership);
        if must_resign {
            let has_resigned = resign(&shared, campaign, has_failed).await;
            has_failed = !has_resigned;
        } else {
            has_failed = false;
        }
        let is_stuck = has_failed && is_corrupt(&shared);
        shared.waits.set(CORRUPT_LEADER, is_stuck.then(|| CORRUPT_LEADER_MESSAGE.to_owned()));
        let awaits_others =
            campaign == Verdict::LastResort && current.leader.is_none() && !is_last_resort;
        tokio::select! {
            () = participation.changed() => {}
            _ = leadership.changed() => {}
            () = sleep(RESIGN_RETRY), if has_failed => {}
            () = sleep(LAST_RESORT_AFTER), if awaits_others => {
                tracing::warn!("{}, but it campaigns because no other member was elected leader", impairment(&shared));
                is_last_resort = true;
            }
        }
    }
}

/// Returns whether another member has taken over. A failure is logged unless it `is_retry`.
async fn resign(shared: &Shared, campaign: Verdict, is_retry: bool) -> bool {
    let (cause, unfit) = match campaign {
        Verdict::LastResort if is_corrupt(shared) => (impairment(shared), Vec::new()),
        // Leadership stays here if no other member is better off.
        Verdict::Allowed | Verdict::LastResort => {
            (impairment(shared), shared.members_unfit_to_lead().await)
        }
        Verdict::Denied => ("this member takes no part in raft", Vec::new()),
    };
    let outcome = shared.resign(&unfit).await;
    match &outcome {
        Ok(()) => tracing::warn!("transferred leadership because {cause}"),
        Err(_) if is_retry || shared.local.machine.is_alone() => {}
        Err(error) => {
            tracing::warn!(%error, "{cause} and no other member can take over leadership")
        }
    }
    outcome.is_ok()
}

/// Why this member should not lead, for a log line.
fn impairment(shared: &Shared) -> &'static str {
    match shared.local.machine.participation.objection(Action::KeepLeadership) {
        Some(Restriction::Corrupt) => "this member is corrupt",
        Some(Restriction::DiskStalled) => "this member has a stalled disk",
        Some(Restriction::Lagging) => "this member lags behind the others",
        _ => "the disk is full",
    }
}

/// Of the restrictions that deny leadership, corruption is listed first.
fn is_corrupt(shared: &Shared) -> bool {
    shared.local.machine.participation.objection(Action::KeepLeadership)
        == Some(Restriction::Corrupt)
}

/// Reacts to a leader's log write that has not completed for `silence`.
pub(super) async fn resign_for_stalled_log(shared: &Shared, silence: Duration) {
    if !shared.leadership.borrow().is_self {
        return;
    }
    shared.stalls.fetch_add(1, Ordering::Relaxed);
    let silence_ms = silence.as_millis() as u64;
    let Some(successor) = shared.best_successor(&[]) else {
        tracing::error!(
            silence_ms,
            "raft log writes are stalled, and no other member can take over leadership; check the disk"
        );
        return;
    };
    tracing::error!(
        silence_ms,
        %successor,
        "raft log writes are stalled: transferring leadership; check the disk"
    );
    transfer_to(shared, successor).await;
}

/// Reacts to a leader's long run of slow fsyncs. Leadership stays here if all other voters are `unfit`.
pub(crate) async fn resign_for_slow_log(shared: &Shared, unfit: &[MemberId]) {
    let Some(successor) = shared.best_successor(unfit) else { return };
    tracing::warn!(%successor, "raft log fsyncs are slow: transferring leadership; check the disk");
    transfer_to(shared, successor).await;
}

/// Transfers leadership away from a slow or stalled log, and logs the result.
async fn transfer_to(shared: &Shared, successor: MemberId) {
    shared.drain_before_handover().await;
    match shared.transfer(successor, 2 * shared.election_timeout).await {
        Ok(()) => tracing::info!(%successor, "leadership transferred"),
        Err(error) => tracing::warn!(%successor, %error, "leadership transfer failed"),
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

impl Shared {
    /// Transfers leadership to the best successor that is not in `avoid`, and waits until that member leads.
    pub(super) async fn resign(&self, avoid: &[MemberId]) -> Result<(), Error> {
        let successor = self.best_successor(avoid).ok_or(Error::BadLeaderTransferee)?;
        self.transfer(successor, 2 * self.election_timeout).await
    }

    /// The response to [`CAN_LEAD`].
    pub(crate) fn can_lead(&self) -> bool {
        self.local.may(Action::KeepLeadership) && self.local.may(Action::ServeKeys)
    }

    /// The other members that do not respond, or that would transfer leadership again at once.
    async fn members_unfit_to_lead(&self) -> Vec<MemberId> {
        let others = self.members().into_iter().filter(|it| it.id.0 != self.local.member);
        let asked = others.map(async |other| {
            let asking = self.call_peer(other.id.0, CAN_LEAD, Bytes::new(), RESPONSE_TIMEOUT);
            let response = tokio::time::timeout(RESPONSE_TIMEOUT, asking).await;
            let can_lead = matches!(response, Ok(Ok(response)) if response[..] == [1]);
            if can_lead { None } else { Some(other.id) }
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}
