//! Bootstrap, readiness and exit of members, with real processes. Quorate only.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod disks;
mod exits;
mod initial_start;
#[path = "../admin/manager.rs"]
mod manager;
mod readiness;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    disks::add(&mut suite);
    initial_start::add(&mut suite);
    readiness::add(&mut suite);
    exits::add(&mut suite);
    suite.main()
}
