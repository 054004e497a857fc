//! Reads nextest's JUnit report, and says where a run's time went.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::process::{Command, ExitCode};
use std::{fs, io};

use anyhow::{Context, Result};
use roxmltree::Node;

use crate::step::{self, root};

/// Where `.config/nextest.toml` has the report written, whichever target directory cargo uses.
const REPORT: &str = "target/nextest/default/junit.xml";
/// The end of the ID of a binary that holds several suites. Its tests are named `suite::case`.
const SUITES_BINARY: &str = "::suites";
const SLOWEST_TESTS: usize = 10;

/// The tests of one run.
pub(crate) struct Report {
    tests: Vec<Test>,
}

struct Test {
    binary: String,
    name: String,
    time_s: f64,
    outcome: Outcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    /// Includes timeouts and crashes.
    Failed,
    Skipped,
}

impl Report {
    /// Runs nextest. There is no report if it ran no test, for example because the build failed.
    pub(crate) fn of_run(nextest: &mut Command) -> Result<(ExitCode, Option<Self>)> {
        let path = root().join(REPORT);
        unless_missing(fs::remove_file(&path)).context(REPORT)?;
        let code = step::run(nextest)?;
        let text = unless_missing(fs::read_to_string(&path)).context(REPORT)?;
        Ok((code, text.as_deref().map(Self::parse).transpose()?))
    }

    /// The outcome of the test with this name, if the run included it.
    pub(crate) fn outcome(&self, name: &str) -> Option<Outcome> {
        self.tests.iter().find(|test| test.name == name).map(|test| test.outcome)
    }

    /// The time of each suite, and the slowest tests. Tests run in parallel, so the sum exceeds the run's time.
    pub(super) fn times(&self) -> String {
        let mut ran: Vec<_> =
            self.tests.iter().filter(|it| it.outcome != Outcome::Skipped).collect();
        ran.sort_by(|one, other| other.time_s.total_cmp(&one.time_s));
        let mut suites = BTreeMap::<&str, (f64, usize)>::new();
        for test in &ran {
            let (time_s, count) = suites.entry(test.suite()).or_default();
            *time_s += test.time_s;
            *count += 1;
        }
        let mut suites = Vec::from_iter(suites);
        suites.sort_by(|(_, one), (_, other)| other.0.total_cmp(&one.0));
        let mut text = "\nTime of each suite, summed over its tests:\n".to_owned();
        for (suite, (time_s, count)) in suites {
            _ = writeln!(text, "{time_s:>9.1} s  {suite} ({count})");
        }
        text += "\nSlowest tests:\n";
        for Test { binary, name, time_s, .. } in ran.into_iter().take(SLOWEST_TESTS) {
            _ = writeln!(text, "{time_s:>9.1} s  {binary} {name}");
        }
        text
    }

    /// One line for each test that could not run.
    pub(super) fn skipped(&self) -> String {
        let skipped = self.tests.iter().filter(|test| test.outcome == Outcome::Skipped);
        skipped.map(|test| format!("skipped: {} {}\n", test.binary, test.name)).collect()
    }

    /// The closing line of a run.
    pub(super) fn summary(&self) -> String {
        let count = |outcome| self.tests.iter().filter(|test| test.outcome == outcome).count();
        let [passed, failed, skipped] =
            [Outcome::Passed, Outcome::Failed, Outcome::Skipped].map(count);
        format!("{passed} passed, {failed} failed, {skipped} skipped")
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        let report = roxmltree::Document::parse(text).context(REPORT)?;
        let cases = report.descendants().filter(|node| node.has_tag_name("testcase"));
        let tests = cases.map(Test::parse).collect::<Option<_>>();
        Ok(Self { tests: tests.with_context(|| format!("{REPORT} has a test without a name"))? })
    }
}

impl Test {
    fn parse(case: Node<'_, '_>) -> Option<Self> {
        let outcome = case.children().find_map(|child| match child.tag_name().name() {
            "failure" | "error" => Some(Outcome::Failed),
            "skipped" => Some(Outcome::Skipped),
            _ => None,
        });
        Some(Self {
            binary: case.attribute("classname")?.to_owned(),
            name: case.attribute("name")?.to_owned(),
            time_s: case.attribute("time").and_then(|time| time.parse().ok()).unwrap_or_default(),
            outcome: outcome.unwrap_or(Outcome::Passed),
        })
    }

    fn suite(&self) -> &str {
        match self.name.split_once("::") {
            Some((suite, _)) if self.binary.ends_with(SUITES_BINARY) => suite,
            _ => &self.binary,
        }
    }
}

fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE: &str = r#"<testsuites>
        <testsuite name="quorate-tests::suites">
          <testcase name="wire::ours::txn" classname="quorate-tests::suites" time="1.5"/>
          <testcase name="wire::ours::watch" classname="quorate-tests::suites" time="2">
            <failure message="panicked">a &lt; b</failure>
          </testcase>
          <testcase name="docker::users" classname="quorate-tests::suites"><skipped/></testcase>
        </testsuite>
        <testsuite name="quorate-store">
          <testcase name="kv::crashes" classname="quorate-store" time="3"><error type="abort"/></testcase>
        </testsuite>
      </testsuites>"#;

    #[test]
    fn failures_errors_and_skipped_tests_do_not_count_as_passed() {
        let report = Report::parse(SAMPLE).unwrap();
        assert_eq!(report.summary(), "1 passed, 2 failed, 1 skipped");
        assert_eq!(report.skipped(), "skipped: quorate-tests::suites docker::users\n");
        assert_eq!(report.outcome("kv::crashes"), Some(Outcome::Failed));
        assert_eq!(report.outcome("wire::ours::absent"), None);
    }

    #[test]
    fn suites_and_tests_are_listed_slowest_first() {
        let times = Report::parse(SAMPLE).unwrap().times();
        let lines: Vec<&str> =
            times.lines().filter(|it| it.starts_with(' ')).map(str::trim).collect();
        let expected = [
            "3.5 s  wire (2)",
            "3.0 s  quorate-store (1)",
            "3.0 s  quorate-store kv::crashes",
            "2.0 s  quorate-tests::suites wire::ours::watch",
            "1.5 s  quorate-tests::suites wire::ours::txn",
        ];
        assert_eq!(lines, expected);
    }
}
