//! The charm's safety: a seeded random operator, and the scenarios of faults that
//! the charm once had. Runs real hooks and members in the Juju simulator.

mod backups;
mod catalog;
pub mod gateway;
pub mod handover;
pub mod invariants;
pub mod operator;
mod plan;
pub mod refresh;
pub mod scenarios;

use quorate_tests::cases;

use crate::common::Suite;

pub fn add(suite: &mut Suite<'_>) {
    for seed in operator::REAL_SEEDS {
        suite.case(operator::case_name(seed), move || operator::run(seed));
    }
    crate::removed_units::add_real(suite);
    cases!(
        suite.fault(),
        handover::data_is_handed_over_while_tls_is_turned_on,
        scenarios::db_follows_its_space_binding,
        backups::s3_uses_secret_keys_legacy_proxy_and_region
    );
    cases!(
        suite.fault_with(&backups::root()),
        backups::schedule_writes_to_a_directory_of_another_user
    );
}
