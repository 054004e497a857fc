//! Operator tasks in the charm: options, releases, storage, relations and actions. Runs real hooks and members in the
//! Juju simulator.

use crate::common::Suite;
use crate::{
    actions, backups, collector, config, defaults, machines, packed, readme, rebuild, relations,
    statuses, storage, upgrade, upgrade_pause,
};
use model::Version;
use quorate_tests::cases;

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.case(),
        config::config_change_rolls_one_by_one_and_never_stops_writing,
        config::config_each_invalid_value_is_reported_with_its_fix,
        actions::config_audit_log_is_written_and_action_usage_answers,
        actions::actions_set_list_and_remove_a_limit,
        config::config_bad_at_deploy_waits_for_a_good_one,
        config::config_extra_args_reach_the_member_or_change_nothing,
        config::config_new_ports_are_served_opened_and_published,
        config::config_port_that_is_taken_is_rolled_back,
        config::config_raising_an_exceeded_quota_restarts_members_one_by_one,
        config::config_machine_addresses_change_one_after_another
    );

    cases!(suite.case(), upgrade::upgrade_good_release_rolls_and_data_are_intact);
    cases!(suite.extended(), upgrade::upgrade_waits_while_a_member_is_down);
    cases!(
        suite.case(),
        upgrade::upgrade_checksum_mismatch_blocks_and_changes_nothing,
        upgrade::upgrade_damaged_and_harmful_archives_change_nothing,
        upgrade::upgrade_release_that_crashes_is_tried_by_one_unit
    );
    cases!(suite.extended(), upgrade::upgrade_release_that_is_never_ready_is_rolled_back);
    cases!(
        suite.case(),
        upgrade::upgrade_release_that_refuses_the_options_is_not_started,
        upgrade::upgrade_resource_release_waits_for_its_checksum,
        upgrade::upgrade_release_of_etcd_is_named_with_what_to_reset,
        upgrade::upgrade_charm_restarts_members_only_for_a_new_binary,
        machines::machines_of_a_removed_unit_serve_none_of_its_data
    );

    cases!(
        suite.case(),
        machines::machines_of_a_force_removed_unit_can_be_reused,
        machines::machines_disk_after_the_service_one_unit,
        machines::machines_bind_mount_after_the_service_one_unit
    );

    cases!(suite.fault(), machines::added_storage_is_reported_as_unused);
    cases!(suite.case(), statuses::statuses_of_a_deploy_are_right_at_its_last_hook);

    cases!(suite.case(), statuses::statuses_report_an_unreachable_member_until_it_returns);

    cases!(
        suite.case(),
        statuses::statuses_of_all_units_show_an_alarm_until_it_is_cleared,
        statuses::statuses_reject_an_implausibly_small_quota
    );

    cases!(
        suite.case(),
        statuses::statuses_after_four_of_five_units_are_removed_at_once,
        storage::storage_of_one_unit_is_taken_over_with_its_data,
        storage::storage_scale_to_zero_and_back_keeps_the_data,
        storage::storage_all_units_removed_at_once_come_back,
        storage::storage_of_a_removed_member_is_archived,
        storage::storage_that_was_not_reattached_is_requested
    );
    cases!(suite.case_with(backups::s3::minio()), readme::guide_for_s3_runs_as_printed);
    cases!(
        suite.case(),
        relations::relations_proxy_text_leads_to_the_cluster_and_follows_it,
        relations::relations_client_and_db_have_the_earlier_charms_keys,
        relations::relations_that_end_leave_nothing_behind,
        collector::relations_cos_agent_leads_to_the_metrics,
        actions::actions_on_a_healthy_cluster_answer_by_key_and_text,
        actions::actions_compact_and_what_it_refuses,
        actions::actions_reject_undeclared_parameters,
        actions::actions_with_members_down_say_why_and_what_to_do,
        actions::actions_show_and_clear_the_nospace_alarm,
        actions::actions_rollback_release_is_not_undone,
        backups::restore::backups_restore_three_units_even_after_quorum_loss,
        backups::restore::backups_restore_by_time_refuses_a_store_that_lacks_the_last_backup,
        backups::restore::backups_restore_leaves_unseen_writes_to_the_members,
        backups::restore::backups_restore_into_a_fresh_application,
        backups::encryption::backups_are_encrypted_and_restored_with_a_secret,
        backups::restore::backups_restore_that_is_killed_is_followed,
        backups::restore::backups_restore_without_a_controller_or_without_data,
        backups::schedule::backups_with_tls_and_authentication
    );
    cases!(suite.case_with(backups::s3::minio()), backups::s3::backups_go_to_a_related_bucket);
    cases!(suite.case(), backups::clouds::backups_go_to_azure_or_gcs);
    cases!(suite.case_with(packed::archive()), packed::packed_charm_deploys_from_its_own_files);
    cases!(
        suite.on_both_jujus(),
        backups::snapshot::backups_restore_from_a_snapshot_file,
        defaults::defaults_of_a_new_application,
        defaults::defaults_of_a_refreshed_application,
        defaults::config_of_the_earlier_etcd_charm
    );
    for juju in [Version::V3_6, Version::V4_0] {
        let name = format!("rebuild_picks_the_newest_survivor_juju_{}", juju.major);
        suite.extended(name, move || rebuild::newest_survivor(juju));
    }
    cases!(
        suite.on_both_jujus(),
        rebuild::rebuild_wins_when_lost_units_return,
        rebuild::rebuild_keeps_the_writes_of_returned_units_until_a_choice,
        upgrade_pause::upgrade_pauses_and_resumes
    );
}
