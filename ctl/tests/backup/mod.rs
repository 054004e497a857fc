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
mod limits;
mod mock;
mod model;
mod privacy;
mod races;
mod replica;
mod s3;
mod schedule;
mod status;
mod v2;

use quorate_tests::{Suite, cases};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_each(),
        history::a_revision_or_time_is_restored_with_its_leases,
        history::users_and_passwords_are_in_incremental_backups,
        history::only_a_compaction_past_the_backup_makes_it_full,
        history::forced_full_backups_do_not_displace_regular_ones,
        history::a_wiped_cluster_with_the_old_id_begins_a_new_line
    );
    cases!(
        suite.on_ours(None),
        history::a_compaction_does_not_hide_a_wipe,
        replica::replica_continues_the_backups_of_a_voter,
        v2::v2_keys_and_users_are_restored_and_stay_protected,
        limits::limits_are_restored_although_no_key_changed,
        limits::restore_into_a_cluster_outwaits_a_rate_limit,
        v2::a_wiped_v2_cluster_begins_a_new_line,
        history::an_expired_time_takes_no_earlier_line,
        history::a_revision_before_a_restore_names_its_timeline,
        privacy::backups_are_private_whatever_the_umask,
        history::a_revoked_lease_is_restored_with_its_ttl,
        schedule::retention_runs_when_the_store_takes_nothing,
        damage::damage_falls_back_and_reports_the_loss,
        damage::a_damaged_backup_is_retaken_before_old_ones_go,
        damage::what_is_killed_is_finished_by_the_next_run
    );
    cases!(suite.on_ours(quorate_tests::lacks_strace()), damage::a_failed_stat_hides_no_backup);
    cases!(suite.on_ours(None), damage::mistakes_get_one_line);
    cases!(
        suite.on_ours(quorate_tests::cannot_mount()),
        damage::a_full_disk_is_told_before,
        full_member::a_member_with_a_full_disk_gives_a_snapshot_and_a_backup
    );
    cases!(
        suite.on_ours(None),
        history::a_doubtful_timeline_stops_the_restore,
        automatic::boot_restores_its_own_backups_at_new_revisions,
        automatic::boot_waits_if_all_backups_are_foreign,
        races::commands_at_once_raise_no_false_alarm,
        status::status_shows_the_last_backup_and_a_migration,
        model::random_histories_restore_as_the_model_says
    );
    cases!(suite.on_each(), encoding::any_backup_is_exported_as_a_snapshot);
    cases!(suite.on_ours(None), encoding::an_uncompressed_store_stays_so_until_told);
    cases!(
        suite.on_ours(encoding::missing_age()),
        encoding::only_a_private_key_reads_backups,
        automatic::boot_restores_with_a_private_key
    );
    cases!(
        suite.on_each(),
        into_cluster::into_cluster_undoes_a_deletion_after_showing_it,
        into_cluster::undo_finds_the_last_deletion_in_the_cluster_or_in_an_older_chain,
        into_cluster::into_cluster_revives_no_expired_lease_unasked,
        into_cluster::into_cluster_adapts_to_the_request_limits,
        into_cluster::into_cluster_continues_after_a_denied_write
    );
    cases!(suite.on_ours(None), into_cluster::into_cluster_refuses_wrong_clusters_and_flags);
    cases!(
        suite.on_ours(into_cluster::missing_script()),
        into_cluster::into_cluster_keeps_writes_made_after_the_plan
    );
    cases!(
        suite.on_ours(encoding::missing_age()),
        into_cluster::into_cluster_reads_encrypted_backups
    );
    let no_mount = quorate_tests::cannot_mount();
    cases!(
        suite.on_ours(no_mount.clone()),
        disk_space::disk_space_outlasts_steady_writes,
        disk_space::disk_space_is_freed_for_other_files,
        disk_space::disk_space_limits_the_spool,
        disk_space::disk_space_limits_single_backups,
        disk_space::disk_space_costs_no_timeline_its_last_chain,
        disk_space::disk_space_costs_lost_data_no_chain
    );
    cases!(suite.on_ours(no_mount), encoding::a_store_needs_space_for_one_more);
    cases!(
        suite.on_ours(None),
        cloud::cloud_s3_with_object_lock,
        cloud::cloud_gcs,
        cloud::cloud_azure,
        cloud::cloud_requests_are_retried_and_downloads_resumed,
        cloud::cloud_write_once_bucket_outlasts_an_outage,
        cloud::cloud_locked_backup_keeps_only_its_chain,
        cloud::cloud_lost_response_rewrites_nothing,
        cloud::cloud_failing_part_is_retried,
        cloud::cloud_foreign_objects_break_nothing
    );
    cases!(suite.on_ours(quorate_tests::extended()), cloud::cloud_hang_is_noticed_within_30_s);
    cases!(
        suite.on_ours(None),
        cloud::cloud_role_and_endpoint_variables_apply,
        schedule::two_runners_do_no_harm,
        schedule::equal_periods_give_only_full_backups,
        schedule::backups_follow_the_leader,
        schedule::a_directory_that_is_not_shared_gets_its_own_backups,
        schedule::a_member_takes_its_own_backups,
        schedule::a_full_spool_loses_nothing
    );
    cases!(suite.on_ours(s3::missing()), s3::a_bucket_that_is_away_loses_nothing);
}
