//! Bootstrap, readiness and exit of members, with real processes. Quorate only.

mod disks;
mod exits;
mod initial_start;
pub mod join_proof;
mod linked_disks;
mod readiness;
mod spellings;
mod waiting;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    disks::add(suite);
    initial_start::add(suite);
    readiness::add(suite);
    spellings::add(suite);
    exits::add(suite);
    join_proof::add(suite);
    linked_disks::add(suite);
    waiting::add(suite);
}
