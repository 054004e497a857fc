//! Option `auth` and interface `etcd_client`. Runs real hooks, members, etcdctl and the requirer's library in the Juju
//! simulator.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod auth;
#[allow(dead_code, unused_imports, reason = "each suite takes from it what it needs")]
mod common;

use std::process::ExitCode;

use auth::{etcd_client, option, requirer};
use common::Suite;
use model::Version;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    for juju in [Version::V3_6, Version::V4_0] {
        let name = |name: &str| format!("{name}_juju_{}", juju.major);
        suite.case(name("related_applications_keep_working"), move || option::on_and_off(juju));
        let library = requirer::library();
        suite.case_with(name("requirers_get_their_prefixes"), library, move || {
            etcd_client::lifecycle(juju)
        });
    }
    suite.case("without_tls_backups_and_actions_work", option::without_tls);
    suite.case("authentication_enabled_by_hand_stays", option::by_hand);
    suite.case("snapshot_restore_and_rebuild_keep_authentication", option::recovery);
    suite.main()
}
