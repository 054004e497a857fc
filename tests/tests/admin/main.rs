//! The admin socket and `quorate admin`, with real processes. Quorate only.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod ask;
mod join;
mod leave;
mod manager;
mod operator_lock;
mod recover;
mod socket;
mod status;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    status::add(&mut suite);
    socket::add(&mut suite);
    operator_lock::add(&mut suite);
    leave::add(&mut suite);
    join::add(&mut suite);
    suite.on_ours("running_survivors_are_compared_and_recovered", None, recover::running_survivors);
    suite.on_ours(
        "a_snapshot_is_saved_without_quorum_or_login",
        None,
        recover::snapshot_without_quorum,
    );
    suite.main()
}
