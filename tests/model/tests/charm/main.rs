//! The charm's suites, which run in the Juju simulator and share one binary. `charm_simulated` runs hooks in process,
//! against fake members. The others run real hooks and members.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod actions;
mod auth;
mod authentication;
mod backups;
mod certificates;
mod charmed_etcd;
mod clock;
mod cluster;
mod collector;
mod common;
mod config;
mod config_watch;
mod defaults;
mod deploy;
mod fake;
mod faults;
mod leaders;
mod lifecycle;
mod machines;
mod operator;
mod packed;
mod readme;
mod rebuild;
mod relations;
mod removed_units;
mod safety;
mod scale;
mod seeds;
mod simulated;
mod sites;
mod statuses;
mod storage;
mod tls;
mod upgrade;
mod upgrade_archive;
mod upgrade_endpoints;
mod upgrade_pause;
mod upgrade_server;

use std::process::ExitCode;

use common::Suite;

fn main() -> ExitCode {
    quorate_tests::run_suites(&[
        ("charm_auth", |suite| authentication::add(&mut Suite(suite))),
        ("charm_certificates", |suite| certificates::add(&mut Suite(suite))),
        ("charm_cluster", |suite| cluster::add(&mut Suite(suite))),
        ("charm_lifecycle", |suite| lifecycle::add(&mut Suite(suite))),
        ("charm_operator", |suite| operator::add(&mut Suite(suite))),
        ("charm_safety", |suite| safety::add(&mut Suite(suite))),
        ("charm_simulated", |suite| simulated::add(&mut Suite(suite))),
    ])
}
