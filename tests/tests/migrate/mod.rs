//! `quoratectl migrate` between real etcd and ours, in both directions.

mod contents;
mod interruptions;
mod limits;
mod refusals;
mod round_trip;
mod secured;
mod speed;
mod storage_version;
mod tool;
mod v2;

use quorate_tests::{Server, Suite, cases, extended};

pub fn add(suite: &mut Suite) {
    let references = Server::references();
    cases!(
        suite.on_ours(extended().filter(|_| !references.is_empty())),
        round_trip::a_busy_cluster_moves_to_ours_and_back
    );
    cases!(suite.on_references(|_| None), round_trip::a_busy_cluster_moves_to_ours_and_back);
    cases!(suite.on_each(), secured::a_target_with_tls_gets_users_and_passwords);
    cases!(suite.on_each(), limits::limits_survive_a_restored_snapshot);
    let no_v2 = |etcd: &Server| etcd.at_least(3, 6).then(|| "etcd 3.6 has no v2 API".to_owned());
    cases!(suite.on_ours(None), v2::v2_keys_and_users_move_to_ours);
    cases!(
        suite.on_references(no_v2),
        v2::v2_keys_and_users_move_to_ours,
        v2::v2_keys_and_users_move_to_etcd
    );
    cases!(
        suite.on_ours(None),
        interruptions::the_tool_and_either_side_are_killed,
        interruptions::leases_outlive_a_dead_tool_and_expire_after_the_switch,
        limits::limits_move_without_refusing_the_replay,
        refusals::target_that_is_not_a_copy_of_the_source_is_rejected,
        refusals::unusable_snapshot_files_are_refused
    );
    cases!(suite.on_each(), storage_version::the_storage_version_of_a_stopped_etcd_is_set);
    if !references.iter().any(|etcd| etcd.at_least(3, 5)) {
        let etcd = Server::etcd_3_5();
        let skip = etcd.is_none().then(|| "no etcd 3.5; run `cargo xtask test --all`".to_owned());
        suite.case("etcd-3.5::the_storage_version_of_a_stopped_etcd_is_set", skip, || {
            storage_version::the_storage_version_of_a_stopped_etcd_is_set(
                etcd.expect("else it is skipped"),
            )
        });
    }
    cases!(suite.on_references(|_| extended()), speed::speed);
}
