//! The guard's part in leadership: it abstains from elections, and transfers leadership.
//!
//! Both the member's restrictions and the judge's orders end here, so that only one transfer runs at a time.

use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::future::join_all;
use store::MemberId;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::handover::carry_out;
use crate::consensus::Shared;
use crate::model::condition::thresholds::SAMPLE_PAUSE;
use crate::model::condition::verdict::Handover;
use crate::model::participation::{Action, Restriction, Verdict};
use crate::peer::CAN_LEAD;

/// How long the cluster must be without a leader before a member campaigns as a last resort.
const LAST_RESORT_AFTER: Duration = Duration::from_secs(5);

/// The delay after a failed leadership transfer.
const RESIGN_RETRY: Duration = Duration::from_secs(5);

/// How long the judge takes to notice that this member leads.
const NEXT_VERDICT_WITHIN: Duration = SAMPLE_PAUSE.saturating_mul(2);

/// The timeout of a member's response to [`CAN_LEAD`].
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The operator wait of a corrupt leader that finds no successor. It sends no snapshots, so a follower that needs
/// one cannot become that successor.
const CORRUPT_LEADER: &str = "corrupt_leader";
const CORRUPT_LEADER_MESSAGE: &str = "this member's data is corrupt (alarm CORRUPT) and no other member is up to date \
    enough to take over leadership; start the members that are down, or restore a backup";

/// Runs until the node stops.
pub(super) async fn resign_when_due(shared: &Shared, mut orders: mpsc::Receiver<Handover>) {
    let participation = &shared.local.machine.participation;
    let mut leadership = shared.leadership.subscribe();
    let (mut is_last_resort, mut has_failed, mut has_led) = (false, false, false);
    loop {
        let current = *leadership.borrow_and_update();
        let is_new_leader = current.is_self && !has_led;
        has_led = current.is_self;
        if is_new_leader && is_only_lagging(shared) {
            // Its writes may have waited for its predecessor, so only a verdict on it as the leader counts.
            sleep(NEXT_VERDICT_WITHIN).await;
            continue;
        }
        let campaign = participation.verdict(Action::Campaign);
        if campaign != Verdict::LastResort || current.leader.is_some() {
            is_last_resort = false;
        }
        shared.allow_campaign(campaign == Verdict::Allowed || is_last_resort);
        let must_resign = current.is_self && !participation.may(Action::KeepLeadership);
        if must_resign {
            let has_resigned = resign(shared, campaign, has_failed).await;
            has_failed = !has_resigned;
        } else {
            has_failed = false;
        }
        let is_stuck = has_failed && is_corrupt(shared);
        shared.waits.set(CORRUPT_LEADER, is_stuck.then(|| CORRUPT_LEADER_MESSAGE.to_owned()));
        let awaits_others =
            campaign == Verdict::LastResort && current.leader.is_none() && !is_last_resort;
        tokio::select! {
            () = participation.changed() => {}
            _ = leadership.changed() => {}
            Some(order) = orders.recv() => carry_out(shared, order).await,
            () = sleep(RESIGN_RETRY), if has_failed => {}
            () = sleep(LAST_RESORT_AFTER), if awaits_others => {
                tracing::warn!("{}, but it campaigns because no other member was elected leader", impairment(shared));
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
            let unfit = shared.members_unfit_to_lead().await;
            (impairment(shared), shared.with_unproven_members(unfit).await)
        }
        Verdict::Denied => ("this member takes no part in raft", Vec::new()),
    };
    let outcome = shared.resign(&unfit).await;
    if outcome.is_ok() {
        shared.backoff.automatic.begin();
    }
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

/// Of the restrictions that deny leadership, lagging is listed last.
fn is_only_lagging(shared: &Shared) -> bool {
    shared.local.machine.participation.objection(Action::KeepLeadership)
        == Some(Restriction::Lagging)
}

impl Shared {
    /// Transfers leadership to the best successor that is not in `avoid`, and waits until that member leads.
    pub(in crate::consensus) async fn resign(&self, avoid: &[MemberId]) -> Result<(), Error> {
        let successor = self.best_successor(avoid).ok_or(Error::BadLeaderTransferee)?;
        self.transfer(successor, 2 * self.election_timeout).await
    }

    /// The response to [`CAN_LEAD`].
    pub(crate) fn can_lead(&self) -> bool {
        self.local.may(Action::KeepLeadership) && self.local.may(Action::ServeKeys)
    }

    /// Adds the members that do not reach a quorum with large messages, unless that leaves no successor.
    async fn with_unproven_members(&self, unfit: Vec<MemberId>) -> Vec<MemberId> {
        let proven = self.proven_successors(&unfit, 0).await;
        if proven.is_empty() {
            return unfit;
        }
        let all = self.members().into_iter().map(|member| member.id);
        all.filter(|id| proven.iter().all(|voter| voter.id != *id)).collect()
    }

    /// The other voters that do not respond, or that would transfer leadership again at once.
    async fn members_unfit_to_lead(&self) -> Vec<MemberId> {
        let others =
            self.members().into_iter().filter(|it| it.votes && it.id.0 != self.local.member);
        let asked = others.map(async |other| {
            let asking = self.call_peer(other.id.0, CAN_LEAD, Bytes::new(), RESPONSE_TIMEOUT);
            let response = tokio::time::timeout(RESPONSE_TIMEOUT, asking).await;
            let can_lead = matches!(response, Ok(Ok(response)) if response[..] == [1]);
            if can_lead { None } else { Some(other.id) }
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}
