//! Faults of processes, networks, clocks and certificates; releases and backups.

mod certificates;
mod clocks;
mod partitions;
mod processes;
mod restores;

use std::time::Instant;

use quorate_tests::cases;

use crate::scenarios::kubelet::{Kubelet, Pod, TIME_SCALE};
use crate::scenarios::list::List;

/// Longer than the dead-member timeout.
const PAST_DEAD_AFTER_S: u64 = (300.0 * TIME_SCALE) as u64 + 1;

pub fn register(list: &mut List) {
    let long = quorate_tests::extended;
    list.simulated(1, "follower_is_killed");
    cases!(list.run(2), processes::a_killed_leader_resumes);
    cases!(list.run(3), processes::terminated_leader_transfers_leadership);
    cases!(list.run(4), processes::a_member_killed_ten_times_stays);
    list.note(4, "The test sends the SIGKILL; it sets no memory limit.");
    cases!(list.run(5), processes::a_stopped_leader_answers_no_stale_read);
    list.simulated(6, "all_members_restart");
    for (size, skip) in [(3, None), (5, long())] {
        let cut_off = move |kubelet| partitions::minority_with_leader(kubelet, size);
        list.run_unless(&format!("the_leader_of_{size}_is_cut_off"), 41, skip, cut_off);
    }
    cases!(list.run_unless(39, clocks::cannot_jump()), clocks::all_start_again_a_month_later);
    cases!(list.run(43), partitions::member_reachable_by_another_peer_is_not_replaced);
    list.simulated(44, "link_flaps");
    list.simulated(45, "all_members_are_isolated");
    cases!(list.run_unless(56, clocks::cannot_jump()), clocks::leases_ignore_the_wall_clock);
    list.note(56, "No warning is logged. TTLs of v2 keys follow the wall clock.");
    cases!(list.run(57), clocks::resumed_leader_expires_no_lease);
    cases!(list.run(60), certificates::an_expired_certificate_removes_nobody);
    list.note(60, "Only the charm renews certificates; `quorate boot` loads what it is given.");
    cases!(list.run(65), restores::a_restored_member_grows_to_five);
    cases!(list.run(66), restores::an_old_member_stays_out_of_a_restored_cluster);
    list.note(66, "The old member keeps its later writes until an operator chooses, or gives it an empty disk.");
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
    list.note(62, "In a StatefulSet, a member waits only within its grace period.");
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
