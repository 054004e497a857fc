//! `quoratectl` beside etcdctl: the same lines of a shell against the same server, and what they print.
//!
//! Where releases of etcdctl differ, or ours does more, the line has its expectation beside it. Needs `etcd` and
//! `etcdctl`: on the PATH, or named by `QUORATE_TEST_REFERENCE` and `QUORATE_TEST_ETCDCTL`.

#[cfg(test)]
mod connections;
mod lines;
#[cfg(test)]
mod running;
#[cfg(test)]
mod site;
#[cfg(test)]
mod streams;
#[cfg(test)]
mod surface;

use site::Site;

/// Runs every line with both programs.
fn compare(lines: &[&str]) {
    let Some(site) = Site::start() else { return };
    let differences: Vec<String> = lines.iter().filter_map(|line| site.difference(line)).collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn keys_are_printed_alike() {
    compare(lines::KEYS);
}

#[test]
fn transactions_are_read_and_printed_alike() {
    compare(lines::TRANSACTIONS);
}

#[test]
fn leases_and_locks_are_printed_alike() {
    compare(lines::LEASES);
}

#[test]
fn members_and_endpoints_are_printed_alike() {
    compare(lines::MEMBERS);
}

#[test]
fn users_and_roles_are_printed_alike() {
    compare(lines::USERS);
}

#[test]
fn mistakes_have_the_same_codes_and_begin_with_the_same_words() {
    compare(lines::MISTAKES);
}
