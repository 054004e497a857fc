//! A member's decisions at startup: lost and damaged disks, bootstrap, quorum loss.

mod bootstrap;
mod damage;
mod files;
mod grown;
mod lost_disks;
mod quorum_loss;
mod refusals;

use quorate_tests::extended;

use crate::scenarios::kubelet::{Kubelet, Pod, SHARED, until};
use crate::scenarios::list::List;

pub fn register(list: &mut List) {
    list.simulated(10, "leaders_disk_is_lost");
    list.run(11, "a_lost_disk_rejoins_from_a_new_address", lost_disks::at_a_new_address);
    list.run(13, "a_wrong_disk_is_refused_untouched", refusals::wrong_disks);
    list.run(14, "missing_mount_bootstraps_no_cluster", lost_disks::missing_mount);
    list.run_unless(
        14,
        "initial_member_without_seeds_is_found_by_its_cluster",
        extended(),
        grown::lost_disk,
    );
    list.run_unless(
        18,
        "initial_member_without_seeds_remembers_its_peers",
        extended(),
        grown::alarm,
    );
    list.run(16, "a_torn_tail_is_cut", damage::torn_tail);
    list.run(17, "a_corrupt_log_is_rebuilt", damage::flipped_bit);
    list.run(17, "a_corrupt_database_is_rebuilt_with_seeds_alone", damage::database_with_seeds);
    list.run(17, "corrupt_single_member_refuses_to_start", damage::only_member);
    list.run_unless(
        17,
        "the_only_member_restores_its_backup",
        extended(),
        damage::only_member_with_backup,
    );
    list.run(18, "a_changed_value_is_found_by_its_checksum", damage::changed_value);
    list.run(18, "pages_that_break_under_a_member_are_rebuilt", damage::broken_pages);
    list.run(19, "an_old_database_is_caught_up_from_the_log", damage::old_database);
    list.run(23, "read_only_disk_is_not_treated_as_empty", refusals::read_only);
    list.note(
        23,
        "The disk turns read-only between two starts; no EIO is injected into a running member.",
    );
    list.run(25, "unreadable_directory_is_not_treated_as_empty", refusals::permissions);
    list.run(26, "a_second_process_is_refused", refusals::second_process);
    register_losses(list);
}

fn register_losses(list: &mut List) {
    list.run(27, "manual_waits_and_auto_recovers", quorum_loss::two_disks);
    list.run_unless(
        27,
        "best_of_two_survivors_recovers_the_cluster",
        extended(),
        quorum_loss::three_of_five,
    );
    list.run(27, "a_survivor_returns_to_its_archive", quorum_loss::lost_again);
    list.run(28, "two_empty_disks_bootstrap_no_cluster", quorum_loss::survivor_away);
    list.run_unless(
        28,
        "two_empty_disks_with_a_witness_bootstrap_no_cluster",
        extended(),
        quorum_loss::survivor_away_with_witness,
    );
    list.run(29, "auto_restores_the_newest_backup", quorum_loss::all_with_backups);
    list.run(29, "a_backup_that_is_newer_than_the_survivor_wins", quorum_loss::stale_survivor);
    list.run_unless(
        29,
        "survivor_is_preferred_to_a_damaged_backup",
        extended(),
        quorum_loss::damaged_backup,
    );
    list.run_unless(29, "a_corrupt_peer_blocks_nothing", extended(), quorum_loss::corrupt_peer);
    list.run(30, "force_bootstraps_a_new_cluster_only_once", quorum_loss::all_then_forced);
    list.run(30, "auto_bootstraps_across_crashes_and_fences_old_disks", quorum_loss::all_with_auto);
    list.run(40, "a_silent_voter_is_waited_for", quorum_loss::one_of_two);
    list.run(52, "initial_member_returns_under_another_name", bootstrap::renamed_initial_member);
    list.note(
        52,
        "With a witness; without one, every initial member must start under its listed name.",
    );
    list.run(53, "quorum_bootstraps_only_with_a_witness", bootstrap::late_initial_member);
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
