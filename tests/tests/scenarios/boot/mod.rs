//! A member's decisions at startup: lost and damaged disks, bootstrap, quorum loss.

mod bootstrap;
mod damage;
mod files;
mod grown;
mod lineage;
mod lost_disks;
mod quorum_loss;
mod refusals;
mod restore_in_place;

use quorate_tests::{cases, extended};

use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, until};
use crate::scenarios::list::List;

pub fn register(list: &mut List) {
    list.simulated(10, "leaders_disk_is_lost");
    cases!(list.run(11), lost_disks::a_lost_disk_rejoins_from_a_new_address);
    cases!(list.run(13), refusals::a_wrong_disk_is_refused_untouched);
    cases!(list.run(14), lost_disks::missing_mount_bootstraps_no_cluster);
    cases!(
        list.run_unless(14, extended()),
        grown::initial_member_without_seeds_is_found_by_its_cluster
    );
    cases!(
        list.run_unless(18, extended()),
        grown::initial_member_without_seeds_remembers_its_peers
    );
    cases!(list.run(16), damage::a_torn_tail_is_cut);
    cases!(
        list.run(17),
        damage::a_corrupt_log_is_rebuilt,
        damage::a_corrupt_database_is_rebuilt_with_seeds_alone,
        damage::corrupt_single_member_refuses_to_start
    );
    cases!(list.run_unless(17, extended()), damage::the_only_member_restores_its_backup);
    cases!(
        list.run(18),
        damage::a_changed_value_is_found_by_its_checksum,
        damage::pages_that_break_under_a_member_are_rebuilt
    );
    cases!(list.run(19), damage::an_old_database_is_caught_up_from_the_log);
    cases!(list.run(23), refusals::read_only_disk_is_not_treated_as_empty);
    list.note(
        23,
        "The disk turns read-only between two starts; no EIO is injected into a running member.",
    );
    cases!(list.run(25), refusals::unreadable_directory_is_not_treated_as_empty);
    cases!(list.run(26), refusals::a_second_process_is_refused);
    register_losses(list);
}

fn register_losses(list: &mut List) {
    cases!(list.run(27), quorum_loss::manual_waits_and_auto_recovers);
    cases!(
        list.run_unless(27, extended()),
        quorum_loss::best_of_two_survivors_recovers_the_cluster
    );
    cases!(list.run(27), quorum_loss::a_survivor_returns_to_its_archive);
    cases!(
        list.run(27),
        lineage::recovered_member_wins_although_the_lost_ones_start_first,
        lineage::writes_on_both_sides_wait_for_an_operators_choice
    );
    cases!(list.run(28), quorum_loss::two_empty_disks_bootstrap_no_cluster);
    cases!(
        list.run_unless(28, extended()),
        quorum_loss::two_empty_disks_with_a_witness_bootstrap_no_cluster
    );
    cases!(
        list.run(29),
        quorum_loss::auto_restores_the_newest_backup,
        quorum_loss::a_backup_that_is_newer_than_the_survivor_wins
    );
    cases!(
        list.run_unless(29, extended()),
        quorum_loss::survivor_is_preferred_to_a_damaged_backup,
        quorum_loss::a_corrupt_peer_blocks_nothing
    );
    cases!(
        list.run(30),
        quorum_loss::force_bootstraps_a_new_cluster_only_once,
        quorum_loss::auto_bootstraps_across_crashes_and_fences_old_disks
    );
    cases!(list.run(40), quorum_loss::a_silent_voter_is_waited_for);
    cases!(list.run(52), bootstrap::initial_member_returns_under_another_name);
    list.note(
        52,
        "With a witness; without one, every initial member must start under its listed name.",
    );
    cases!(list.run(53), bootstrap::quorum_bootstraps_only_with_a_witness);
    cases!(list.run(65), restore_in_place::a_waiting_member_restores_after_the_loss_of_all_disks);
    cases!(
        list.run(66),
        restore_in_place::members_under_load_stop_for_a_restore_and_rejoin,
        restore_in_place::stopped_members_stay_stopped_while_one_hangs,
        restore_in_place::members_resume_if_the_restoring_one_is_killed
    );
}

fn set_env(pods: &[Pod], name: &str, value: &str) {
    pods.iter().for_each(|pod| pod.set_env(name, value));
}

fn with_witness(pods: &[Pod]) {
    set_env(pods, "ETCD_WITNESS", &format!("file:{SHARED}/witness"));
}

/// Enables automatic recovery, which starts after 1.2 s.
fn with_auto(pods: &[Pod]) {
    set_env(pods, "ETCD_QUORUM_LOSS_POLICY", "auto");
    set_env(pods, "ETCD_QUORUM_LOSS_AFTER", "1m");
}

/// Takes a backup and configures it for the pods' next starts. Returns a revision that the backup contains.
async fn with_backup(pods: &[Pod]) -> i64 {
    let (store, revision) = (format!("{SHARED}/backups"), pods[0].header().await.revision);
    let made = pods[0].exec(&["quoratectl", "backup", "create", "--to", &store]).await;
    assert!(made.status.success(), "{made:?}");
    set_env(pods, "ETCD_RESTORE_FROM", &store);
    set_env(pods, "ETCD_CLUSTER_SIZE", &pods.len().to_string());
    revision
}

/// Waits until the pod is live but not ready, and reports this reason.
async fn waits(pod: &Pod, reason: &str) {
    until(&format!("{pod:?} says {reason:?}"), async || {
        pod.get("/readyz").await.filter(|page| page.status == 503 && page.body.contains(reason))
    })
    .await;
    until("the pod is live", async || pod.get("/livez").await.filter(|page| page.status == 200))
        .await;
}

/// Waits until `pod` is a voter under another id than `old`.
async fn is_replaced(kubelet: &Kubelet, pods: &[Pod], pod: &Pod, old: u64) {
    kubelet.start_clock();
    until("the pod has a new member ID", async || {
        pod.status().await?.header.filter(|it| it.member_id != old)
    })
    .await;
    assert!(!kubelet.healthy(pods).await.contains(&old));
    kubelet.record("voter again");
}
