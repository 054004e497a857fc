//! Witnesses, and membership driven by the platform.

pub mod api_server;
mod bootstrap_race;
mod deis;
mod stateful_set;
mod tokens;

use futures::future::join_all;
use quorate_tests::{cases, extended};

use crate::scenarios::kubelet::{Kubelet, Pod, holds};
use crate::scenarios::list::List;

const CHARM: &str = "charm_cluster";

pub fn register(list: &mut List) {
    cases!(list.run(9), stateful_set::members_restart_and_rejoin_without_the_api);
    cases!(
        list.run(36),
        stateful_set::a_stateful_set_grows_and_shrinks,
        stateful_set::a_stopping_pod_waits_for_the_api,
        stateful_set::a_pod_remembers_a_scale_in,
        stateful_set::a_dead_pod_is_removed_first
    );
    list.covered_by(36, CHARM, "scale_1_3_5_3_1_under_load");
    cases!(list.run(37), stateful_set::two_pods_leave_and_one_leads);
    cases!(list.run(39), stateful_set::zero_replicas_remove_nobody);
    cases!(
        list.run(47),
        tokens::bootstrap_waits_for_the_discovery_service,
        stateful_set::bootstrap_waits_for_the_config_map,
        stateful_set::a_new_config_map_needs_every_pod
    );
    cases!(
        list.run(48),
        tokens::members_restart_and_rejoin_without_discovery,
        deis::a_deis_pod_joins_by_the_service_alone
    );
    cases!(list.run(49), tokens::token_of_a_live_cluster_bootstraps_no_second_cluster);
    cases!(list.run(50), tokens::the_token_of_a_dead_cluster_is_refused);
    cases!(list.run(51), tokens::a_wiped_service_gets_its_marker_back);
    cases!(list.run(54), bootstrap_race::one_set_wins_the_file);
    cases!(list.run_unless(54, extended()), bootstrap_race::one_set_wins_the_token);
    cases!(list.run(54), bootstrap_race::one_set_wins_the_config_map);
    list.covered_by(55, CHARM, "juju_leader_moves_inside_leader_elected");
    list.covered_by(55, CHARM, "juju_leader_moves_between_hooks");
    list.covered_by(30, "charm_operator", "storage_that_was_not_reattached_is_requested");
    list.note(36, "Failed writes are not counted; the longest gap is measured.");
    list.note(48, "The replacement is given seeds.");
    cases!(list.run(62), stateful_set::a_rolling_update_waits_for_a_spare_voter);
    cases!(list.run(71), stateful_set::pods_find_each_other_before_dns_does);
    cases!(list.run(72), deis::deis_pods_replace_one_another);
    cases!(list.run_unless(72, extended()), deis::deis_recovers_from_one_pod_and_from_none);
}

/// Checks that each pod reports this reason and keeps waiting.
async fn stay_out(pods: &[Pod], reason: &str) {
    for pod in pods {
        pod.logs(reason).await;
    }
    let waits = async |pod: &Pod| pod.is_running() && !pod.is_ready().await;
    let all_wait = async || !join_all(pods.iter().map(waits)).await.contains(&false);
    holds(2, &format!("{pods:?} wait"), all_wait).await;
}

/// Starts the stopped pods, then wipes the first pod's disk. Returns the member IDs from before the wipe.
async fn restart_and_replace(kubelet: &Kubelet, pods: &[Pod]) -> Vec<u64> {
    kubelet.start_clock();
    let ids = kubelet.start(pods).await;
    kubelet.record("restarted");
    kubelet.start_clock();
    pods[0].delete();
    pods[0].lose_volume();
    assert_ne!(kubelet.start(pods).await[0], ids[0]);
    kubelet.record("replaced");
    ids
}

/// Whether a witness's marker names the cluster of this pod.
async fn marker_names(marker: &str, pod: &Pod) -> bool {
    marker.contains(&format!("{:x}", pod.header().await.cluster_id))
}
