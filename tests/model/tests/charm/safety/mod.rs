//! The charm's safety: a seeded random operator, a refresh from an earlier release, and the scenarios of faults that
//! the charm once had. Runs real hooks and members in the Juju simulator.

mod backups;
mod catalog;
mod gateway;
mod handover;
mod invariants;
mod operator;
mod plan;
mod refresh;
mod scenarios;

use crate::common::Suite;
use model::Version;

pub fn add(suite: &mut Suite<'_>) {
    for seed in operator::seeds() {
        suite.case(operator::case_name(seed), move || operator::run(seed));
    }
    let long = crate::common::extended_only();
    suite.fault_with("member_that_the_quorum_needs_keeps_serving", &long, scenarios::needed_member);
    suite.fault("data_is_handed_over_while_tls_is_turned_on", handover::tls_turned_on);
    suite.fault("data_is_handed_over_while_tls_is_turned_off", handover::tls_turned_off);
    suite.fault_with("data_is_handed_over_by_a_leader_without_a_ca", &long, handover::no_issuer);
    suite.fault("bad_option_does_not_hide_an_outage", scenarios::bad_option_in_an_outage);
    suite.fault("replaced_secret_is_not_read_again", scenarios::replaced_secret);
    suite.fault("db_follows_its_space_binding", scenarios::db_binding);
    suite.fault("s3_uses_secret_keys_legacy_proxy_and_region", backups::s3_through_a_proxy);
    let name = "schedule_writes_to_a_directory_of_another_user";
    suite.fault_with(name, &backups::root(), backups::directory_of_another_user);
    for juju in [Version::V3_6, Version::V4_0] {
        let name = format!("refresh_from_an_earlier_release_juju_{}", juju.major);
        suite.case_with(name, refresh::earlier_charm(), move || refresh::under_writes(juju));
    }
}
