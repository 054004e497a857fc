//! Watches over a joining member until it has received the cluster's data.

use std::sync::Arc;

use futures::future::join_all;

use super::Controller;
use super::moves::seed_addresses;
use crate::consensus::Shared;
use crate::consensus::guard::stop_for_abandoned_join;
use crate::model::hooks::SeedSource;
use crate::peer::discover_at;

/// The kind of the operator wait that this module reports.
const WAIT: &str = "first_snapshot";

/// Failed snapshot transfers after which further attempts no longer count as progress.
pub(super) const SNAPSHOT_FAILURES_MAX: u64 = 3;

/// Reports snapshot transfers that keep failing, and a cluster that disappears before it has sent any data. Abandons the
/// membership instead if the previous member's archive may be the last copy. The next start restores that archive.
pub(crate) async fn watch_first_sync(controller: Arc<Controller>, seeds: SeedSource) {
    let (local, controller_config) = (&controller.shared.local, &controller.config);
    while controller.shared.membership().nodes().next().is_none() {
        let failures: u64 =
            local.peer_stats().iter().map(|peer| peer.snapshots_received.failed).sum();
        // A leader without contact for this long would have removed this member anyway.
        let is_abandoned = local.silence() >= controller_config.timers.joining_member_silence();
        let is_cluster_gone = is_abandoned && !cluster_answers(&controller.shared, &seeds).await;
        if is_cluster_gone && controller.shared.keeps_predecessor() {
            tracing::warn!(
                "the cluster became unreachable before this member received its data; restoring the archived \
                 data"
            );
            local.learn_of_removal();
            return stop_for_abandoned_join(&controller.shared);
        }
        let path = local.data_dir.path().display();
        let message = if is_cluster_gone {
            Some(format!(
                "cluster {:x} has admitted this member and no longer responds; start its members, or, to join another \
                 cluster, stop this member and move {path} aside",
                local.cluster
            ))
        } else {
            (failures >= SNAPSHOT_FAILURES_MAX).then(|| {
                format!(
                    "the leader's snapshot has failed repeatedly; check the network and the disk space of \
                     {path}, where old member.old-* archives can be deleted (see \"Delete an archive\" in \
                     docs/reference/storage.md)"
                )
            })
        };
        controller_config.waits.set(WAIT, message);
        tokio::time::sleep(controller_config.timers.tick()).await;
    }
    controller_config.waits.clear(WAIT);
}

async fn cluster_answers(shared: &Shared, seeds: &SeedSource) -> bool {
    let addresses = seed_addresses(seeds).await;
    let answers = join_all(addresses.iter().map(|at| discover_at(&shared.local.dialer, at))).await;
    answers
        .iter()
        .flatten()
        .any(|found| found.cluster == shared.local.cluster && !found.members.is_empty())
}
