//! The v2 API: responses compared with real etcd, and behaviour in a cluster.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod ask;
mod cluster;
mod compare;
mod rows;
mod tool;
mod users;
mod waiters;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    compare::add(&mut suite);
    cluster::add(&mut suite);
    tool::add(&mut suite);
    users::add(&mut suite);
    waiters::add(&mut suite);
    suite.main()
}
