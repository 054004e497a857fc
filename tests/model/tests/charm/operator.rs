//! Operator tasks in the charm: options, releases, storage, relations and actions. Runs real hooks and members in the
//! Juju simulator.

use crate::common::Suite;
use crate::{
    actions, backups, collector, config, defaults, machines, packed, readme, rebuild, relations,
    statuses, storage, upgrade, upgrade_pause,
};
use model::Version;

pub fn add(suite: &mut Suite<'_>) {
    suite.case("config_change_rolls_one_by_one_and_never_stops_writing", config::change_rolls);
    suite.case("config_each_invalid_value_is_reported_with_its_fix", config::bad_values);
    suite.case("config_audit_log_is_written_and_action_usage_answers", actions::audit_and_usage);
    suite.case("config_bad_at_deploy_waits_for_a_good_one", config::bad_at_deploy);
    suite.case("config_extra_args_reach_the_member_or_change_nothing", config::extra_arguments);
    suite.case("config_new_ports_are_served_opened_and_published", config::ports);
    suite.case("config_port_that_is_taken_is_rolled_back", config::taken_port);
    suite
        .case("config_raising_an_exceeded_quota_restarts_members_one_by_one", config::raised_quota);
    suite.case("config_machine_addresses_change_one_after_another", config::addresses);

    suite.case("upgrade_good_release_rolls_and_data_are_intact", upgrade::good);
    suite.extended("upgrade_waits_while_a_member_is_down", upgrade::with_a_member_down);
    suite.case("upgrade_checksum_mismatch_blocks_and_changes_nothing", upgrade::bad_sum);
    suite.case("upgrade_damaged_and_harmful_archives_change_nothing", upgrade::bad_archives);
    suite.case("upgrade_release_that_crashes_is_tried_by_one_unit", upgrade::crashing);
    suite.extended("upgrade_release_that_is_never_ready_is_rolled_back", upgrade::silent);
    suite.case("upgrade_release_that_refuses_the_options_is_not_started", upgrade::unwilling);
    suite.case("upgrade_resource_release_waits_for_its_checksum", upgrade::resource);
    suite.case("upgrade_release_of_etcd_is_named_with_what_to_reset", upgrade::of_etcd);
    suite.case("upgrade_charm_restarts_members_only_for_a_new_binary", upgrade::refresh);
    suite.case("machines_of_a_removed_unit_serve_none_of_its_data", machines::redeployed_one);

    suite.case("machines_of_a_force_removed_unit_can_be_reused", machines::after_force);
    suite.case("machines_disk_after_the_service_one_unit", machines::late_disk_of_one);
    suite.case("machines_bind_mount_after_the_service_one_unit", machines::late_directory_of_one);

    suite.fault("added_storage_is_reported_as_unused", machines::storage_on_its_way);
    suite.case("statuses_of_a_deploy_are_right_at_its_last_hook", statuses::deploy);

    suite.case("statuses_report_an_unreachable_member_until_it_returns", statuses::lost_and_back);

    suite.case("statuses_of_all_units_show_an_alarm_until_it_is_cleared", statuses::alarm);
    suite.case("statuses_reject_an_implausibly_small_quota", statuses::small_quota);

    suite.case("statuses_after_four_of_five_units_are_removed_at_once", statuses::four_of_five);
    suite.case("storage_of_one_unit_is_taken_over_with_its_data", storage::one_unit);
    suite.case("storage_scale_to_zero_and_back_keeps_the_data", storage::to_zero_and_back);
    suite.case("storage_all_units_removed_at_once_come_back", storage::all_at_once);
    suite.case("storage_of_a_removed_member_is_archived", storage::one_of_three);
    suite.case("storage_that_was_not_reattached_is_requested", storage::forgotten);
    suite.case_with("guide_for_s3_runs_as_printed", backups::s3::minio(), readme::guide_for_s3);
    suite.case("relations_proxy_text_leads_to_the_cluster_and_follows_it", relations::proxy);
    suite.case("relations_client_and_db_have_the_earlier_charms_keys", relations::client_and_db);
    suite.case("relations_that_end_leave_nothing_behind", relations::broken);
    suite.case("relations_cos_agent_leads_to_the_metrics", collector::reads_every_unit);
    suite.case("actions_on_a_healthy_cluster_answer_by_key_and_text", actions::healthy_cluster);
    suite.case("actions_compact_and_what_it_refuses", actions::compact);
    suite.case("actions_reject_undeclared_parameters", actions::parameters);
    suite.case("actions_with_members_down_say_why_and_what_to_do", actions::members_down);
    suite.case("actions_show_and_clear_the_nospace_alarm", actions::alarms);
    suite.case("actions_rollback_release_is_not_undone", actions::rollback);
    suite.case("backups_restore_three_units_even_after_quorum_loss", backups::restore::three_units);
    suite.case("backups_restore_into_a_fresh_application", backups::restore::fresh_application);
    suite.case("backups_are_encrypted_and_restored_with_a_secret", backups::encryption::keys);
    suite.case("backups_restore_that_is_killed_is_undone", backups::restore::killed);
    suite.case(
        "backups_with_tls_and_authentication",
        backups::schedule::with_tls_and_authentication,
    );
    suite.case_with("backups_go_to_a_related_bucket", backups::s3::minio(), backups::s3::relation);
    suite.case("backups_go_to_azure_or_gcs", backups::clouds::azure_then_gcs);
    suite.case_with("packed_charm_deploys_from_its_own_files", packed::archive(), packed::deploys);
    suite.on_both_jujus("backups_restore_from_a_snapshot_file", backups::snapshot::from_resource);
    suite.on_both_jujus("defaults_of_a_new_application", defaults::new_application);
    suite.on_both_jujus("defaults_of_a_refreshed_application", defaults::refreshed_application);
    suite.on_both_jujus("config_of_the_earlier_etcd_charm", defaults::earlier_options);
    for juju in [Version::V3_6, Version::V4_0] {
        let name = format!("rebuild_picks_the_newest_survivor_juju_{}", juju.major);
        suite.extended(name, move || rebuild::newest_survivor(juju));
    }
    suite.on_both_jujus("rebuild_wins_when_lost_units_return", rebuild::lost_units_return);
    suite.on_both_jujus("upgrade_pauses_and_resumes", upgrade_pause::paused_and_resumed);
}
