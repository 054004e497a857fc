//! `quoratectl backup` with real members, real etcd, and a real S3-compatible server. Every restore is started
//! and compared with the cluster it came from.

mod automatic;
mod cloud;
mod damage;
mod disk_space;
mod encoding;
mod fixture;
mod full_member;
mod history;
mod into_cluster;
mod mock;
mod model;
mod races;
mod s3;
mod schedule;
mod status;
mod v2;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    suite.on_each("a_revision_or_time_is_restored_with_its_leases", history::points_in_time);
    suite.on_each("users_and_passwords_are_in_incremental_backups", history::users);
    suite.on_each("only_a_compaction_past_the_backup_makes_it_full", history::compaction);
    suite.on_each("a_wiped_cluster_with_the_old_id_begins_a_new_line", history::lines);
    suite.on_ours("a_compaction_does_not_hide_a_wipe", None, history::wiped_and_compacted);
    suite.on_ours("v2_keys_and_users_are_restored_and_stay_protected", None, v2::keys_and_users);
    suite.on_ours("a_wiped_v2_cluster_begins_a_new_line", None, v2::wiped);
    suite.on_ours("an_expired_time_takes_no_earlier_line", None, history::expired_time);
    suite.on_ours("a_revoked_lease_is_restored_with_its_ttl", None, history::revoked_leases);
    suite.on_ours("retention_runs_when_the_store_takes_nothing", None, schedule::refusing_store);
    suite.on_ours("damage_falls_back_and_reports_the_loss", None, damage::fallback);
    suite.on_ours("a_damaged_backup_is_retaken_before_old_ones_go", None, damage::retention);
    suite.on_ours("what_is_killed_is_finished_by_the_next_run", None, damage::killed);
    suite.on_ours(
        "a_failed_stat_hides_no_backup",
        quorate_tests::lacks_strace(),
        damage::failed_stat,
    );
    suite.on_ours("mistakes_get_one_line", None, damage::mistakes);
    suite.on_ours("a_full_disk_is_told_before", quorate_tests::cannot_mount(), damage::full_disk);
    suite.on_ours(
        "a_member_with_a_full_disk_gives_a_snapshot_and_a_backup",
        quorate_tests::cannot_mount(),
        full_member::sheds_its_clients,
    );
    suite.on_ours("a_doubtful_timeline_stops_the_restore", None, history::doubtful_timeline);
    suite.on_ours("boot_restores_its_own_backups_at_new_revisions", None, automatic::own_backups);
    suite.on_ours("boot_waits_if_all_backups_are_foreign", None, automatic::only_a_stranger);
    suite.on_ours("commands_at_once_raise_no_false_alarm", None, races::all_at_once);
    suite.on_ours("status_shows_the_last_backup_and_a_migration", None, status::last_backup);
    suite.on_ours("random_histories_restore_as_the_model_says", None, model::random_history);
    suite.on_each("any_backup_is_exported_as_a_snapshot", encoding::export);
    suite.on_ours("an_uncompressed_store_stays_so_until_told", None, encoding::uncompressed_store);
    suite.on_ours(
        "only_a_private_key_reads_backups",
        encoding::missing_age(),
        encoding::encryption,
    );
    suite.on_ours(
        "boot_restores_with_a_private_key",
        encoding::missing_age(),
        automatic::encrypted,
    );
    suite.on_each("into_cluster_undoes_a_deletion_after_showing_it", into_cluster::deletion);
    suite.on_each("into_cluster_revives_no_expired_lease_unasked", into_cluster::leases);
    suite.on_each("into_cluster_adapts_to_the_request_limits", into_cluster::limits);
    suite.on_each("into_cluster_continues_after_a_denied_write", into_cluster::permissions);
    suite.on_ours(
        "into_cluster_refuses_wrong_clusters_and_flags",
        None,
        into_cluster::other_cluster,
    );
    suite.on_ours(
        "into_cluster_keeps_writes_made_after_the_plan",
        into_cluster::missing_script(),
        into_cluster::concurrent_writes,
    );
    suite.on_ours(
        "into_cluster_reads_encrypted_backups",
        encoding::missing_age(),
        into_cluster::encrypted,
    );
    let no_mount = quorate_tests::cannot_mount();
    suite.on_ours("disk_space_outlasts_steady_writes", no_mount.clone(), disk_space::steady_writes);
    suite.on_ours("disk_space_is_freed_for_other_files", no_mount.clone(), disk_space::other_files);
    suite.on_ours("disk_space_limits_the_spool", no_mount.clone(), disk_space::spool);
    suite.on_ours("disk_space_limits_single_backups", no_mount.clone(), disk_space::single_backups);
    suite.on_ours(
        "disk_space_costs_no_timeline_its_last_chain",
        no_mount.clone(),
        disk_space::other_timelines,
    );
    suite.on_ours("a_store_needs_space_for_one_more", no_mount, encoding::space_for_one_more);
    suite.on_ours("cloud_s3_with_object_lock", None, cloud::s3);
    suite.on_ours("cloud_gcs", None, cloud::gcs);
    suite.on_ours("cloud_azure", None, cloud::azure);
    suite.on_ours("cloud_requests_are_retried_and_downloads_resumed", None, cloud::faults);
    suite.on_ours("cloud_write_once_bucket_outlasts_an_outage", None, cloud::write_once);
    suite.on_ours("cloud_locked_backup_keeps_only_its_chain", None, cloud::locked_backup);
    suite.on_ours("cloud_lost_response_rewrites_nothing", None, cloud::lost_responses);
    suite.on_ours("cloud_failing_part_is_retried", None, cloud::failing_parts);
    suite.on_ours("cloud_foreign_objects_break_nothing", None, cloud::foreign_objects);
    suite.on_ours("cloud_hang_is_noticed_within_30_s", quorate_tests::extended(), cloud::hung);
    suite.on_ours("cloud_role_and_endpoint_variables_apply", None, cloud::settings);
    suite.on_ours("two_runners_do_no_harm", None, schedule::two_runners);
    suite.on_ours("equal_periods_give_only_full_backups", None, schedule::only_full);
    suite.on_ours("backups_follow_the_leader", None, schedule::only_leader);
    suite.on_ours("a_full_spool_loses_nothing", None, schedule::full_spool);
    suite.on_ours("a_bucket_that_is_away_loses_nothing", s3::missing(), s3::outage);
}
