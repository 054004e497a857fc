//! Bootstrap through a discovery service, with Quorate and etcd both as the service and as members.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod keys;
mod service;
mod tokens;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    tokens::add(&mut suite);
    keys::add(&mut suite);
    suite.main()
}
