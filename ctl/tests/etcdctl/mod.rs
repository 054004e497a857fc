//! Compares `quoratectl` with etcdctl: runs the same shell commands against the same server and compares the output.
//!
//! Where etcdctl releases differ, or quoratectl does more, the test states the expected output. Needs `etcd` and
//! `etcdctl`, on the PATH or in `QUORATE_TEST_REFERENCE` and `QUORATE_TEST_ETCDCTL`. Without them the tests are
//! reported as skipped.

mod bridge;
mod connections;
mod diagnostics;
mod fixture;
mod input;
mod limits;
mod lines;
mod running;
mod streams;
mod surface;
mod v2;

use fixture::{Fixture, missing};
use quorate_tests::Suite;

/// Registers functions as test cases named `module::function`. `$skip` is the reason to skip them, if any.
macro_rules! add_cases {
    ($suite:expr, $skip:expr, [$($case:ident),+ $(,)?]) => {{
        let skip: Option<String> = $skip;
        let module = module_path!().splitn(3, "::").nth(2).map(|name| format!("{name}::"));
        let module = module.unwrap_or_default();
        $($suite.case(format!("{module}{}", stringify!($case)), skip.clone(), || async { $case() });)+
    }};
}
use add_cases;

pub fn add(suite: &mut Suite) {
    add_cases!(
        suite,
        missing(),
        [
            keys_are_printed_alike,
            transactions_are_read_and_printed_alike,
            leases_and_locks_are_printed_alike,
            members_and_endpoints_are_printed_alike,
            users_and_roles_are_printed_alike,
            errors_match_etcdctl_exit_codes_and_messages
        ]
    );
    for add in [
        bridge::add,
        connections::add,
        diagnostics::add,
        input::add,
        limits::add,
        streams::add,
        surface::add,
        v2::add,
    ] {
        add(suite);
    }
}

/// Runs every line with both programs.
fn compare(lines: &[&str]) {
    let fixture = Fixture::start();
    let differences: Vec<String> =
        lines.iter().filter_map(|line| fixture.difference(line)).collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

fn keys_are_printed_alike() {
    compare(lines::KEYS);
}

fn transactions_are_read_and_printed_alike() {
    compare(lines::TRANSACTIONS);
}

fn leases_and_locks_are_printed_alike() {
    compare(lines::LEASES);
}

fn members_and_endpoints_are_printed_alike() {
    compare(lines::MEMBERS);
}

fn users_and_roles_are_printed_alike() {
    compare(lines::USERS);
}

fn errors_match_etcdctl_exit_codes_and_messages() {
    compare(lines::INVALID_COMMANDS);
}
