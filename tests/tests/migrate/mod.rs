//! `quoratectl migrate` between real etcd and ours, in both directions.

mod contents;
mod interruptions;
mod refusals;
mod round_trip;
mod secured;
mod speed;
mod storage_version;
mod tool;
mod v2;

use quorate_tests::{Server, Suite, extended};

pub fn add(suite: &mut Suite) {
    let name = "a_busy_cluster_moves_to_ours_and_back";
    let references = Server::references();
    suite.on_ours(name, extended().filter(|_| !references.is_empty()), round_trip::there_and_back);
    suite.on_references(name, |_| None, round_trip::there_and_back);
    suite.on_each("a_target_with_tls_gets_users_and_passwords", secured::users);
    let no_v2 = |etcd: &Server| etcd.at_least(3, 6).then(|| "etcd 3.6 has no v2 API".to_owned());
    suite.on_ours("v2_keys_and_users_move_to_ours", None, v2::to_ours);
    suite.on_references("v2_keys_and_users_move_to_ours", no_v2, v2::to_ours);
    suite.on_references("v2_keys_and_users_move_to_etcd", no_v2, v2::to_etcd);
    suite.on_ours("the_tool_and_either_side_are_killed", None, interruptions::killed);
    suite.on_ours(
        "leases_outlive_a_dead_tool_and_expire_after_the_switch",
        None,
        interruptions::leases,
    );
    suite.on_ours("target_that_is_not_a_copy_of_the_source_is_rejected", None, refusals::targets);
    suite.on_ours("unusable_snapshot_files_are_refused", None, refusals::files);
    let name = "the_storage_version_of_a_stopped_etcd_is_set";
    suite.on_each(name, storage_version::up_and_down);
    if !references.iter().any(|etcd| etcd.at_least(3, 5)) {
        let etcd = Server::etcd_3_5();
        let skip = etcd.is_none().then(|| "no etcd 3.5; run `cargo xtask test --all`".to_owned());
        suite.case(format!("etcd-3.5::{name}"), skip, || {
            storage_version::up_and_down(etcd.expect("else it is skipped"))
        });
    }
    suite.on_references("speed", |_| extended(), speed::measure);
}
