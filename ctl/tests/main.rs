//! The suites that run `quoratectl` against real members and etcd.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod backup;
mod etcdctl;

use std::process::ExitCode;

fn main() -> ExitCode {
    quorate_tests::run_suites(&[("backup", backup::add), ("etcdctl", etcdctl::add)])
}
