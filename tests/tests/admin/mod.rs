//! The admin socket and `quorate admin`, with real processes. Quorate only.

mod ask;
mod join;
mod leave;
pub mod manager;
mod operator_lock;
mod recover;
mod socket;
mod status;

use quorate_tests::{Suite, cases};

pub fn add(suite: &mut Suite) {
    status::add(suite);
    socket::add(suite);
    operator_lock::add(suite);
    leave::add(suite);
    join::add(suite);
    cases!(
        suite.on_ours(None),
        recover::running_survivors_are_compared_and_recovered,
        recover::a_snapshot_is_saved_without_quorum_or_login
    );
}
