//! Bootstrap, readiness and exit of members, with real processes. Quorate only.

mod disks;
mod exits;
mod initial_start;
mod readiness;
mod spellings;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    disks::add(suite);
    initial_start::add(suite);
    readiness::add(suite);
    spellings::add(suite);
    exits::add(suite);
}
