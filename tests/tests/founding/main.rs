//! Bootstrap, readiness and exit of members, with real processes. Quorate only.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod disks;
mod ends;
mod first_day;
#[path = "../admin/manager.rs"]
mod manager;
mod readiness;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    disks::add(&mut suite);
    first_day::add(&mut suite);
    readiness::add(&mut suite);
    ends::add(&mut suite);
    suite.main()
}
