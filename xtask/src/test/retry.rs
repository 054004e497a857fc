//! In CI, a failed test that depends on a third-party program is run again, alone. If it passes then,
//! it is listed as flaky below the summary. No other test gets a second try: a failure that involves
//! only our code may be a race in the product.

use std::fs;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result};

use super::Suites;
use crate::step::{self, target_dir};

/// More failures than this indicate a product bug rather than flaky tests, so none is retried.
const FAILED_MAX: usize = 8;

/// Suites whose tests all drive a third-party program, by the start of their binary ID.
const SUITES_WITH_PROGRAMS: [&str; 7] = [
    "quorate-ctl::etcdctl",        // etcd, etcdctl
    "quorate-model::charm_",       // etcdctl, MinIO
    "quorate-tests::differential", // etcd
    "quorate-tests::docker",       // Docker
    "quorate-tests::installed",    // dpkg
    "quorate-tests::manifests",    // kubectl
    "quorate-tests::scripts",      // etcd, etcdctl
];

/// Individual tests that drive a third-party program, by a substring of their name. Cases that use a real etcd have a
/// label such as `etcd-3.4`.
const TESTS_WITH_PROGRAMS: [&str; 3] =
    ["etcd-3.", "ours::a_browser_shows_", "ours::a_bucket_that_is_away_"];

/// The runner's code for "tests failed"; others mean that it could not run them.
const TESTS_FAILED: u8 = 100;

/// One test, as the runner names it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Failed {
    binary: String,
    test: String,
}

pub(super) fn run(suites: &Suites, everything: &mut Command) -> Result<ExitCode> {
    // The profile writes the report that is read below.
    let first = step::run(everything.args(["--profile", "ci"]))?;
    if first != ExitCode::from(TESTS_FAILED) {
        return Ok(first);
    }
    let report = target_dir().join("nextest/ci/junit.xml");
    let text = fs::read_to_string(&report)
        .with_context(|| format!("cannot read which tests failed: {}", report.display()))?;
    let failed = failed(&text)?;
    if failed.is_empty() || failed.len() > FAILED_MAX {
        return Ok(first);
    }
    if let Some(Failed { binary, test }) = failed.iter().find(|it| !it.starts_outside_program()) {
        eprintln!("no retry: {binary} {test} depends on no third-party program");
        return Ok(first);
    }
    eprintln!("{} failed; retrying each one alone", tests(failed.len()));
    for failed in &failed {
        let again =
            step::run(suites.nextest().args(["--test-threads", "1", "-E", &failed.filter()]))?;
        if again != ExitCode::SUCCESS {
            return Ok(again);
        }
    }
    println!("flaky, needs a fix: {} failed, then passed alone", tests(failed.len()));
    for Failed { binary, test } in &failed {
        println!("    FLAKY {binary} {test}");
    }
    Ok(ExitCode::SUCCESS)
}

impl Failed {
    fn starts_outside_program(&self) -> bool {
        SUITES_WITH_PROGRAMS.iter().any(|suite| self.binary.starts_with(suite))
            || TESTS_WITH_PROGRAMS.iter().any(|part| self.test.contains(part))
    }

    fn filter(&self) -> String {
        format!("binary_id(={}) & test(={})", self.binary, self.test)
    }
}

fn tests(count: usize) -> String {
    format!("{count} test{}", if count == 1 { "" } else { "s" })
}

/// The tests that the JUnit report marks as a failure or an error, which includes timeouts and crashes.
fn failed(report: &str) -> Result<Vec<Failed>> {
    let report =
        roxmltree::Document::parse(report).context("cannot parse the test runner's report")?;
    let cases = report.descendants().filter(|node| node.has_tag_name("testcase"));
    let failed = cases.filter(|case| {
        case.children().any(|child| child.has_tag_name("failure") || child.has_tag_name("error"))
    });
    failed
        .map(|case| {
            let attribute = |node: Option<roxmltree::Node<'_, '_>>| {
                node.and_then(|node| node.attribute("name")).map(str::to_owned)
            };
            let binary = attribute(case.parent()).context("a test without a binary")?;
            let test = attribute(Some(case)).context("a test without a name")?;
            Ok(Failed { binary, test })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tests_that_use_third_party_programs_are_retried() {
        for (binary, test, expected) in [
            ("quorate-raft", "machine::tests::rows_do_not_come_back", false),
            ("quorate-raft::members", "cuts::a_leader_is_cut_off", false),
            ("quorate", "tests::kv::refusals_have_etcds_codes_and_texts", false),
            ("quorate-tests::faults", "ours::a_crash_loop", false),
            ("quorate-tests::wire", "ours::txn", false),
            ("quorate-tests::wire", "etcd-3.4::txn", true),
            ("quorate-tests::operations", "ours::restores_all_that_was_in_etcd-3.5", true),
            ("quorate-tests::docker", "users", true),
            ("quorate-model::charm_cluster", "deploys", true),
        ] {
            let failed = Failed { binary: binary.to_owned(), test: test.to_owned() };
            assert_eq!(failed.starts_outside_program(), expected, "{failed:?}");
        }
    }

    #[test]
    fn failures_and_errors_are_found_and_passes_are_not() {
        let report = r#"<?xml version="1.0" encoding="UTF-8"?>
            <testsuites name="nextest-run" tests="4" failures="2" errors="1">
              <testsuite name="quorate-raft::tls" tests="3">
                <testcase name="one::passes" classname="quorate-raft::tls" time="0.1"/>
                <testcase name="one::fails" classname="quorate-raft::tls" time="0.1">
                  <failure message="thread 'x' panicked" type="test failure with exit code 101">a &lt; b</failure>
                </testcase>
              </testsuite>
              <testsuite name="quorate-store" tests="1">
                <testcase name="crashes" classname="quorate-store"><error type="abort"/></testcase>
              </testsuite>
            </testsuites>"#;
        let failed = failed(report).unwrap();
        let filters: Vec<String> = failed.iter().map(Failed::filter).collect();
        assert_eq!(
            filters,
            [
                "binary_id(=quorate-raft::tls) & test(=one::fails)",
                "binary_id(=quorate-store) & test(=crashes)"
            ]
        );
    }
}
