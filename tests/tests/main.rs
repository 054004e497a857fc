//! The suites that start real members. They share one binary, so that the harness and its dependencies are compiled and
//! linked once. `tests/README.md` describes each.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod access;
mod admin;
mod bootstrap;
mod command_line;
mod differential;
mod discovery;
mod docker;
mod faults;
mod forged;
mod gateway;
mod installed;
mod manifests;
mod migrate;
mod observing;
mod operations;
mod programs;
mod proxies;
mod recover;
mod releases;
mod scenarios;
mod scripts;
mod tls;
mod v2;
mod web;
mod wire;

use std::process::ExitCode;

fn main() -> ExitCode {
    scenarios::become_container_if_asked();
    quorate_tests::run_suites(&[
        ("access", access::add),
        ("admin", admin::add),
        ("bootstrap", bootstrap::add),
        ("command_line", command_line::add),
        ("differential", differential::add),
        ("discovery", discovery::add),
        ("docker", docker::add),
        ("faults", faults::add),
        ("gateway", gateway::add),
        ("installed", installed::add),
        ("manifests", manifests::add),
        ("migrate", migrate::add),
        ("observing", observing::add),
        ("operations", operations::add),
        ("programs", programs::add),
        ("proxies", proxies::add),
        ("recover", recover::add),
        ("releases", releases::add),
        ("scenarios", scenarios::add),
        ("scripts", scripts::add),
        ("tls", tls::add),
        ("v2", v2::add),
        ("web", web::add),
        ("wire", wire::add),
    ])
}
