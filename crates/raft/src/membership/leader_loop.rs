//! The periodic check of a self-healing leader. Once a second it gathers facts and changes at most one member. Join
//! requests and open operations do not wait for it ([`super::drive`]).

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::Controller;
use super::admission::ClusterView;
use super::leave::RemovalRequest;
use super::removals::{Removal, RemovalCause, due, is_confirmed};
use super::roles;
use super::stability_timer::StabilityTimer;

/// Runs the periodic check while this member leads a cluster of more than one member, until the node stops.
pub(crate) async fn run_leader_loop(controller: Arc<Controller>) {
    if controller.config.is_paused {
        return tracing::warn!(
            "automatic membership changes are paused: this leader will not admit or remove members by itself"
        );
    }
    let (mut leadership, mut metrics) =
        (controller.shared.leadership.subscribe(), controller.shared.role.clone());
    let mut steady = StabilityTimer::default();
    // A voter that is removed for its rebuild joins again, and no replica may take its place meanwhile.
    let mut vacancy_kept_until = Instant::now();
    loop {
        if !leadership.borrow().is_self || controller.shared.membership().nodes().count() == 1 {
            controller.config.waits.clear(WAIT);
        }
        if leadership.wait_for(|now| now.is_self).await.is_err() {
            return;
        }
        if controller.shared.membership().nodes().count() == 1 && metrics.changed().await.is_err() {
            return;
        }
        tokio::time::sleep(controller.config.timers.tick()).await;
        let now = controller.cluster_view();
        let members: Vec<_> =
            now.members.iter().map(|member| (member.id, member.votes, member.is_corrupt)).collect();
        let desired = (now.platform.desired_size, now.platform.desired_names.clone());
        let steady_for =
            steady.look((controller.shared.leads_since(), members, desired), Instant::now());
        let steady_after = controller.config.timers.steady_after();
        let is_steady = steady_for >= steady_after;
        if Instant::now() >= vacancy_kept_until && roles::due(&now, is_steady).is_some() {
            controller.change_a_role(is_steady).await;
        }
        let removals = due(&now, steady_for);
        if let Some(removal) = controller.first_confirmed(&removals, &now).await {
            controller.remove_automatically(removal, &now, steady_for).await;
            if removal.cause == RemovalCause::Corrupt {
                vacancy_kept_until = Instant::now() + steady_after;
            }
            continue;
        }
        let blocked = removals.first().map(|Removal { member, cause, .. }| {
            format!("member {} ({cause:?}) {HELD_BACK}", controller.name_of(*member))
        });
        controller.config.waits.set(WAIT, blocked);
    }
}

/// The kind of the operator wait that this module reports.
const WAIT: &str = "removal_blocked";

const HELD_BACK: &str = "is due to be removed, but the other voters do not confirm it: one is paused, has \
    another --cluster-size or reaches the member, or the member would not rejoin by itself; align their \
    settings, or run quorate admin remove";

impl Controller {
    async fn first_confirmed(&self, removals: &[Removal], now: &ClusterView) -> Option<Removal> {
        for removal in removals {
            let reports = self.reports(removal.member);
            let (reach, reports) = tokio::join!(self.probe(removal.member), reports);
            if is_confirmed(*removal, now, reach, &reports) {
                return Some(*removal);
            }
        }
        None
    }

    /// Performs an automatic removal, unless the situation has changed from `then` while the voters were queried.
    async fn remove_automatically(
        &self,
        removal: Removal,
        then: &ClusterView,
        steady_for: Duration,
    ) {
        let _one_at_a_time = self.changing.lock().await;
        let now = self.cluster_view();
        if now.platform != then.platform || !due(&now, steady_for).contains(&removal) {
            return;
        }
        let Removal { member, cause, reason } = removal;
        if member == self.shared.local.member {
            // The next leader comes to the same conclusion.
            return self.shared.hand_over().await;
        }
        tracing::warn!(name = self.name_of(member), ?cause, "the leader is removing a member");
        let removing = self.handle_removal_request(RemovalRequest {
            member,
            reason,
            is_self_requested: false,
        });
        if let Ok(Err(error)) = tokio::time::timeout(self.shared.request_timeout, removing).await {
            tracing::info!(%error, "cannot remove the member yet");
        }
    }
}
