//! The proxies in front of real members, including members that stop and restart.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod calls;
mod flags;
mod gateway;
mod http;
mod identity;
mod namespace;
mod proxy;
mod users;
mod watches;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    gateway::add(&mut suite);
    calls::add(&mut suite);
    watches::add(&mut suite);
    namespace::add(&mut suite);
    http::add(&mut suite);
    identity::add(&mut suite);
    flags::add(&mut suite);
    users::add(&mut suite);
    suite.main()
}
