//! Option `auth` and interface `etcd_client`. Runs real hooks, members, etcdctl and the requirer's library in the Juju
//! simulator.

use crate::auth::{etcd_client, option, requirer};
use crate::charmed_etcd;
use crate::common::{Suite, extended_only};
use model::Version;
use quorate_tests::cases;

pub fn add(suite: &mut Suite<'_>) {
    cases!(suite.on_both_jujus(), option::related_applications_keep_working);
    let library = || requirer::library().map(drop);
    suite.case_with("requirers_get_their_prefixes_juju_3", library().and(extended_only()), || {
        etcd_client::lifecycle(Version::V3_6)
    });
    suite.case_with("requirers_get_their_prefixes_juju_4", library(), || {
        etcd_client::lifecycle(Version::V4_0)
    });
    cases!(
        suite.case(),
        option::without_tls_backups_and_actions_work,
        option::without_tls_units_join_with_the_shared_password,
        option::authentication_enabled_by_hand_stays,
        option::snapshot_restore_and_rebuild_keep_authentication
    );
    cases!(
        suite.case_with(charmed_etcd::server()),
        charmed_etcd::guide_for_charmed_etcd_runs_as_printed
    );
}
