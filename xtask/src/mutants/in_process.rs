//! Runs the in-process tests of the mutated crates. nextest ends a test that hangs (`.config/nextest.toml`).

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::NO_MUTANT;
use super::copy::MutatedCopy;
use super::list::{Mutant, VARIABLE};
use crate::step::{must, root};
use crate::workspace::Workspace;

/// The most tests of one crate that may also fail without a mutant.
const IGNORED_MAX: usize = 5;

/// How nextest's status line of a failed test begins.
const FAILED: [&str; 4] = ["FAIL", "FL+LK", "TIMEOUT", "SIG"];

pub(super) struct InProcessTests<'a> {
    copy: &'a MutatedCopy,
    /// Package names by directory. Every command selects all of them, so that cargo resolves the same features.
    packages: BTreeMap<&'a str, String>,
}

impl<'a> InProcessTests<'a> {
    pub(super) fn build(copy: &'a MutatedCopy, mutants: &'a [Mutant]) -> Result<Self> {
        let members = Workspace::members()?.packages;
        let mut packages = BTreeMap::new();
        for directory in mutants.iter().map(Mutant::crate_directory) {
            let manifest = root().join(directory).join("Cargo.toml");
            let package = members.iter().find(|package| package.manifest_path == manifest);
            let package = package.with_context(|| format!("{directory} is not a package"))?;
            packages.insert(directory, package.name.clone());
        }
        let tests = Self { copy, packages };
        must(tests.nextest().arg("--no-run"))?;
        Ok(tests)
    }

    /// A test of the mutant's crate that fails twice with the mutant and passes without it. The tests of its own
    /// top-level module run first, because they are the most likely to fail.
    pub(super) fn failing_test(&self, mutant: &Mutant) -> Result<Option<String>> {
        let package = &self.packages[mutant.crate_directory()];
        let near = format!("test(/^{}::/)", mutant.module());
        match self.failing_among(mutant, format!("package(={package}) & {near}"))? {
            None => self.failing_among(mutant, format!("package(={package}) & !{near}")),
            found => Ok(found),
        }
    }

    fn failing_among(&self, mutant: &Mutant, mut filter: String) -> Result<Option<String>> {
        let package = &self.packages[mutant.crate_directory()];
        for _ in 0..=IGNORED_MAX {
            let Some(test) = self.run(&mutant.name, &filter)? else { return Ok(None) };
            let alone = format!("{filter} & test(={test})");
            if self.run(NO_MUTANT, &alone)?.is_none() && self.run(&mutant.name, &alone)?.is_some() {
                return Ok(Some(test));
            }
            eprintln!("  ignored: test {test} is flaky, or also fails without a mutant");
            filter = format!("{filter} & !test(={test})");
        }
        bail!("tests of {package} fail without a mutant; see `cargo xtask test -p {package}`")
    }

    /// Returns the first test that failed.
    fn run(&self, mutant: &str, filter: &str) -> Result<Option<String>> {
        let mut command = self.nextest();
        command.args([
            "--max-fail=1:immediate",
            "--color=never",
            "--no-tests=pass",
            "--failure-output=never",
            "-E",
            filter,
        ]);
        let ran = command.env(VARIABLE, mutant).output().context("cannot run cargo nextest")?;
        if ran.status.success() {
            return Ok(None);
        }
        let printed = String::from_utf8_lossy(&ran.stderr);
        let test = first_failure(&printed)
            .with_context(|| format!("cargo nextest failed without naming a test: {printed}"))?;
        Ok(Some(test.to_owned()))
    }

    fn nextest(&self) -> Command {
        let mut command = self.copy.cargo(&["nextest", "run", "--tests"]);
        command.args(self.packages.values().map(|name| format!("--package={name}")));
        command
    }
}

fn first_failure(printed: &str) -> Option<&str> {
    let mut lines = printed.lines().map(str::trim);
    let line = lines.find(|line| FAILED.iter().any(|status| line.starts_with(status)))?;
    line.rsplit(' ').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_or_hanging_test_is_named() {
        let slow = " TERMINATING [>120.000s] (───) quorate-store watch::slow\n";
        assert_eq!(first_failure(slow), None);
        for status in ["FAIL", "TIMEOUT", "SIGABRT"] {
            let printed = format!("{slow}   {status} [   0.004s] ( 1/20) quorate-store log::a\n");
            assert_eq!(first_failure(&printed), Some("log::a"));
        }
    }
}
