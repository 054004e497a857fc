//! The charm's safety: a seeded random operator, and the scenarios of faults that
//! the charm once had. Runs real hooks and members in the Juju simulator.

mod backups;
mod catalog;
mod gateway;
pub mod handover;
pub mod invariants;
pub mod operator;
mod plan;
pub mod refresh;
pub mod scenarios;

use crate::common::Suite;

pub fn add(suite: &mut Suite<'_>) {
    for seed in operator::REAL_SEEDS {
        suite.case(operator::case_name(seed), move || operator::run(seed));
    }
    suite.fault("data_is_handed_over_while_tls_is_turned_on", handover::tls_turned_on);
    suite.fault("db_follows_its_space_binding", scenarios::db_binding);
    suite.fault("s3_uses_secret_keys_legacy_proxy_and_region", backups::s3_through_a_proxy);
    let name = "schedule_writes_to_a_directory_of_another_user";
    suite.fault_with(name, &backups::root(), backups::directory_of_another_user);
}
