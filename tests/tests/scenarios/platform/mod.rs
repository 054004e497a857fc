//! Witnesses, and membership driven by the platform.

pub mod api_server;
mod bootstrap_race;
mod deis;
mod stateful_set;
mod tokens;

use futures::future::join_all;
use quorate_tests::extended;

use crate::scenarios::kubelet::{Kubelet, Pod, holds};
use crate::scenarios::list::List;

const CHARM: &str = "charm_cluster";

pub fn register(list: &mut List) {
    list.run(9, "members_restart_and_rejoin_without_the_api", stateful_set::api_is_down);
    list.run(36, "a_stateful_set_grows_and_shrinks", stateful_set::scaling);
    list.run(36, "a_stopping_pod_waits_for_the_api", stateful_set::api_is_down_during_a_scale_in);
    list.run(36, "a_pod_remembers_a_scale_in", stateful_set::api_goes_down_after_a_scale_in);
    list.run(36, "a_dead_pod_is_removed_first", stateful_set::dead_pod_is_scaled_in_too);
    list.covered_by(36, CHARM, "scale_1_3_5_3_1_under_load");
    list.run(37, "two_pods_leave_and_one_leads", stateful_set::two_go_with_the_leader);
    list.run(39, "zero_replicas_remove_nobody", stateful_set::ordered_start_and_scale_to_zero);
    list.run(47, "bootstrap_waits_for_the_discovery_service", tokens::down_at_first);
    list.run(47, "bootstrap_waits_for_the_config_map", stateful_set::config_map_is_out_of_reach);
    list.run(47, "a_new_config_map_needs_every_pod", stateful_set::witness_is_deleted);
    list.run(48, "members_restart_and_rejoin_without_discovery", tokens::down_later);
    list.run(48, "a_deis_pod_joins_by_the_service_alone", deis::only_the_service_is_left);
    list.run(
        49,
        "token_of_a_live_cluster_bootstraps_no_second_cluster",
        tokens::token_of_a_living_cluster,
    );
    list.run(50, "the_token_of_a_dead_cluster_is_refused", tokens::token_of_a_dead_cluster);
    list.run(51, "a_wiped_service_gets_its_marker_back", tokens::wiped);
    list.run(54, "one_set_wins_the_file", bootstrap_race::by_file);
    list.run_unless(54, "one_set_wins_the_token", extended(), bootstrap_race::by_token);
    list.run(54, "one_set_wins_the_config_map", bootstrap_race::by_config_map);
    list.covered_by(55, CHARM, "juju_leader_moves_inside_leader_elected");
    list.covered_by(55, CHARM, "juju_leader_moves_between_hooks");
    list.covered_by(30, "charm_operator", "storage_that_was_not_reattached_is_requested");
    list.note(36, "Failed writes are not counted; the longest gap is measured.");
    list.note(48, "The replacement is given seeds.");
    list.run(71, "pods_find_each_other_before_dns_does", stateful_set::names_do_not_resolve);
    list.run(72, "deis_pods_replace_one_another", deis::pods_are_replaced);
    list.run_unless(
        72,
        "deis_recovers_from_one_pod_and_from_none",
        extended(),
        deis::most_pods_are_lost,
    );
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
