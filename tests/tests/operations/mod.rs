//! Operations with real processes: corruption detection and fencing, downgrade, quota and full disks, maintenance under
//! load, backup and restore.

pub mod contents;
mod corruption;
mod database;
mod downgrade;
mod import;
mod import_restored;
mod import_wal;
mod launchers;
mod load;
mod offline;
mod ownership;
mod quota;
mod replica;
mod restarts;
mod restore;
mod sizes;
mod small_disk;
mod snapshot;

use quorate_tests::{Server, Suite, cannot_mount, cases, etcdctl};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        corruption::corrupt_follower_is_fenced_while_the_others_serve,
        corruption::corrupt_leader_transfers_leadership,
        corruption::corrupt_member_campaigns_when_no_other_can_win,
        corruption::a_corrupt_leader_sends_no_snapshot,
        corruption::a_member_that_restarts_is_waited_for_when_two_differ,
        corruption::hashes_are_compared_after_a_compaction,
        corruption::without_a_majority_hash_the_whole_cluster_is_fenced,
        corruption::a_corrupt_member_does_not_start_with_the_initial_check,
        corruption::identical_members_raise_no_alarm,
        corruption::a_member_with_other_v2_keys_is_fenced,
        downgrade::downgrade_responses_match_etcd
    );
    cases!(
        suite.on_references(|etcd| (!etcd.at_least(3, 5))
            .then(|| "the Downgrade call came with etcd 3.5".to_owned())),
        downgrade::downgrade_responses_match_etcd
    );
    cases!(
        suite.on_ours(None),
        downgrade::a_downgrade_lowers_the_cluster_version_and_back,
        load::defragmenting_under_load_blocks_nobody,
        load::hashes_agree_while_members_compact_and_write,
        quota::alarm_clears_once_deleted_keys_are_compacted,
        quota::delete_and_compact_succeed_over_quota,
        replica::replica_serves_grpc_json_and_v2,
        replica::lagging_replica_takes_no_anonymous_change_once_authentication_is_on,
        replica::full_replica_costs_the_voters_no_history_and_no_write
    );
    cases!(
        suite.on_ours(cannot_mount()),
        small_disk::a_small_disk_that_the_member_filled_takes_writes_again_after_a_compaction,
        small_disk::member_restarts_on_a_full_disk_and_resumes_when_space_is_freed,
        small_disk::member_refuses_a_missing_mount
    );
    cases!(
        suite.on_ours(None),
        sizes::members_with_the_same_history_report_the_same_size_which_defragmenting_keeps_small,
        restarts::largest_request_is_stored_and_a_larger_one_is_refused,
        restarts::member_with_the_largest_settings_writes_compacts_and_restarts,
        restarts::tokens_outlast_restarts_and_a_kill,
        launchers::marker_for_launchers_follows_the_data
    );
    cases!(suite.on_ours(cannot_mount()), launchers::marker_is_created_on_a_full_disk);
    with_etcd(suite, "marker_is_no_empty_store_for", launchers::etcd_fails);
    cases!(
        suite.on_ours(cannot_mount()),
        small_disk::snapshot_on_a_full_disk_has_every_acknowledged_write
    );
    database::cases(suite);
    backups(suite);
    restores(suite);
    stopped_members(suite);
}

fn backups(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        snapshot::learner_serves_backups,
        snapshot::abandoned_backup_frees_its_slot
    );
    cases!(suite.on_each(), snapshot::a_backup_through_the_gateway_has_the_same_bytes);
    with_etcd(suite, "a_backup_under_load_restores_into", snapshot::under_load);
    with_etcd(suite, "a_backup_of_an_empty_store_restores_into", snapshot::empty);
    with_etcd(suite, "a_backup_after_compaction_restores_into", snapshot::compacted);
    with_etcd(suite, "users_of_a_backup_log_in_to", snapshot::users);
    with_etcd(suite, "a_backup_holds_as_many_pairs_as_that_of", snapshot::compared_with_etcd);
}

fn restores(suite: &mut Suite) {
    // The backup cases in the other direction: Quorate restores etcd's backups.
    with_etcd(suite, "restores_a_backup_under_load_of", |ours, etcd| {
        snapshot::under_load(etcd, ours)
    });
    with_etcd(suite, "restores_a_backup_of_an_empty", |ours, etcd| snapshot::empty(etcd, ours));
    with_etcd(suite, "restores_a_backup_after_compaction_of", |ours, etcd| {
        snapshot::compacted(etcd, ours)
    });
    with_etcd(suite, "users_log_in_after_restoring_a_backup_of", restore::users);
    with_etcd(suite, "restores_all_that_was_in", restore::everything);
    with_etcd(suite, "snapshot_status_matches_the_tool_of", restore::status);
    cases!(
        suite.on_ours(None),
        restore::members_restored_one_by_one_form_a_cluster,
        restore::a_restore_that_is_killed_leaves_nothing_to_start,
        restore::a_copied_database_is_restored,
        restore::a_restored_revision_can_be_raised
    );
    with_etcd(suite, "others_join_a_member_restored_from_one_of_three_of", restore::one_of_three);
    with_etcd(suite, "imports_the_data_dir_of_a_killed", import::killed);
    with_etcd(suite, "imports_the_data_dir_of_a_stopped", import::stopped);
    with_etcd(suite, "restores_the_unapplied_wal_of", import_wal::unapplied);
    with_etcd(suite, "outdated_v2_data_does_not_return_through", import_wal::v2_through_etcd);
    for etcd in Server::references().into_iter().filter(|etcd| !etcd.at_least(3, 6)) {
        let name = format!("imports_v2_keys_and_users_of_{}", etcd.label());
        let skipped = etcdctl().is_none().then(|| "no etcdctl installed".to_owned());
        suite.on_ours(&name, skipped, move |ours| import_wal::v2(ours, etcd));
    }
    cases!(suite.on_ours(ownership::needs_root()), ownership::root_writes_as_the_directory_owner);
    with_etcd(suite, "takes_over_at_the_second_start_from", import::interrupted);
    with_etcd(suite, "opens_what_the_tool_restored_for", import::restored);
    with_etcd(suite, "only_restored_data_waits_for_voters_after", import::below_the_cluster_size);
    with_etcd(suite, "three_members_open_what_the_tool_restored_for", import_restored::three);
    with_etcd(suite, "leaves_alone_a_running_or_larger", import::refused);
}

fn stopped_members(suite: &mut Suite) {
    with_etcd(suite, "the_tool_defragments_and_hashes_a_stopped", offline::defragmented);
    let skipped = etcdctl().is_none().then(|| "no etcdctl installed".to_owned());
    suite.on_ours("the_tool_defragments_and_hashes_a_stopped_member", skipped, |ours| {
        offline::defragmented(ours.clone(), ours)
    });
    with_etcd(suite, "the_tool_shows_and_keeps_the_buckets_of", offline::buckets);
    let newer = Server::references().into_iter().find(|etcd| etcd.at_least(3, 5));
    let skipped = newer.is_none().then(|| "no etcd 3.5 or later installed".to_owned());
    suite.on_ours("files_with_a_storage_version_are_restored_and_imported", skipped, |ours| {
        offline::newer(ours, newer.unwrap())
    });
    with_etcd(suite, "the_tool_finds_v2_keys_of", offline::v2_keys);
    cases!(suite.on_ours(None), offline::the_tool_restores_and_recovers_as_etcdctl);
    cases!(suite.on_ours(cannot_mount()), offline::the_tool_refuses_to_start_on_a_full_disk);
}

/// Adds a case that uses both Quorate and etcd, once for every etcd found.
fn with_etcd<F, R>(suite: &mut Suite, name: &str, body: F)
where
    F: FnOnce(Server, Server) -> R + Send + Clone + 'static,
    R: Future<Output = ()> + 'static,
{
    let references = Server::references();
    if references.is_empty() || etcdctl().is_none() {
        let reason = "no real etcd with its etcdctl installed".to_owned();
        suite.on_ours(&format!("{name}_etcd"), Some(reason), |_| async {});
        return;
    }
    for reference in references {
        let (name, body) = (format!("{name}_{}", reference.label()), body.clone());
        suite.on_ours(&name, None, move |ours| body(ours, reference));
    }
}
