//! Faults of processes, networks, clocks and certificates; releases and backups.

mod certificates;
mod clocks;
mod partitions;
mod processes;
mod restores;

use std::time::Instant;

use crate::scenarios::kubelet::{Kubelet, Pod, TIME_SCALE};
use crate::scenarios::list::List;

/// Longer than the dead-member timeout.
const PAST_DEAD_AFTER_S: u64 = (300.0 * TIME_SCALE) as u64 + 1;

pub fn register(list: &mut List) {
    let long = quorate_tests::extended;
    list.simulated(1, "follower_is_killed");
    list.run(2, "a_killed_leader_resumes", processes::leader_killed);
    list.run(3, "terminated_leader_transfers_leadership", processes::leader_terminated);
    list.run(4, "a_member_killed_ten_times_stays", processes::killed_in_a_loop);
    list.note(4, "The test sends the SIGKILL; it sets no memory limit.");
    list.run(5, "a_stopped_leader_answers_no_stale_read", processes::leader_stopped);
    list.simulated(6, "all_members_restart");
    for (size, skip) in [(3, None), (5, long())] {
        let cut_off = move |kubelet| partitions::minority_with_leader(kubelet, size);
        list.run_unless(41, &format!("the_leader_of_{size}_is_cut_off"), skip, cut_off);
    }
    list.run_unless(
        39,
        "all_start_again_a_month_later",
        clocks::cannot_jump(),
        clocks::weeks_later,
    );
    list.run(43, "member_reachable_by_another_peer_is_not_replaced", partitions::one_way_loss);
    list.simulated(44, "link_flaps");
    list.simulated(45, "all_members_are_isolated");
    list.run_unless(56, "leases_ignore_the_wall_clock", clocks::cannot_jump(), clocks::jumps);
    list.note(56, "No warning is logged. TTLs of v2 keys follow the wall clock.");
    list.run(57, "resumed_leader_expires_no_lease", clocks::suspended);
    list.run(60, "an_expired_certificate_removes_nobody", certificates::expired);
    list.note(60, "Only the charm renews certificates; `quorate boot` loads what it is given.");
    list.run(65, "a_restored_member_grows_to_five", restores::to_one_then_five);
    list.run(66, "an_old_member_stays_out_of_a_restored_cluster", restores::beside_an_old_member);
    list.note(66, "The old member stays unready until it is given an empty disk.");
    list.cannot_run(69, "agent and store are one process; row 70 kills it");
    register_other_suites(list);
}

fn register_other_suites(list: &mut List) {
    let (charm, backup) = ("charm_operator", "backup");
    for row in [58, 59] {
        list.covered_by(row, "tls", "ours::leaf_and_ca_certificates_rotate_under_load");
    }
    list.covered_by(61, charm, "upgrade_good_release_rolls_and_data_are_intact");
    list.note(61, "Both releases are this build.");
    list.covered_by(62, charm, "upgrade_waits_while_a_member_is_down");
    list.note(62, "With the charm only: members cannot hold up the rollout of a StatefulSet.");
    list.covered_by(63, charm, "upgrade_release_that_crashes_is_tried_by_one_unit");
    let downgrade = "ours::a_downgrade_lowers_the_cluster_version_and_back";
    list.covered_by(64, "operations", downgrade);
    list.covered_by(67, backup, "ours::a_bucket_that_is_away_loses_nothing");
    list.covered_by(67, backup, "ours::a_full_spool_loses_nothing");
    list.covered_by(68, backup, "ours::damage_falls_back_and_reports_the_loss");
}

/// Lets so many seconds pass, in which these pods go on acknowledging writes.
async fn serve_for(kubelet: &Kubelet, pods: &[Pod], seconds: u64) {
    let began = Instant::now();
    while began.elapsed().as_secs() < seconds {
        kubelet.writes(pods).await;
    }
}

async fn serve_past_dead_after(kubelet: &Kubelet, pods: &[Pod]) {
    serve_for(kubelet, pods, PAST_DEAD_AFTER_S).await;
}
