//! `cargo xtask lint` with the real linters: each passes a good file and names the fault of a bad one.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, ExitCode, Output};

use quorate_tests::{Suite, cases, provided};

const UNANNOTATED: &str = "def double(number):\n    return 2 * number\n";
const ANNOTATED: &str = "def double(number: int) -> int:\n    return 2 * number\n";

fn main() -> ExitCode {
    quorate_tests::run_suites(&[("lint", add)])
}

fn add(suite: &mut Suite) {
    let missing = |linter: &str| {
        let is_missing = provided(&format!("linters/{linter}/bin")).is_none();
        is_missing.then(|| format!("no {linter}; run `cargo xtask test lint::`"))
    };
    cases!(suite.blocking_case(missing("shellcheck-0.11.0")), shell_needs_quotes);
    cases!(suite.blocking_case(missing("ruff")), python_tests_are_linted_and_formatted);
    cases!(suite.blocking_case(missing("mypy")), python_source_needs_correct_annotations);
    cases!(suite.blocking_case(missing("go-1.26.3")), go_is_vetted_with_its_tests);
    cases!(suite.blocking_case(None), a_linter_that_cannot_be_installed_is_an_error);
}

fn shell_needs_quotes() {
    assert_passes(&[("script", "#!/bin/sh\nls \"$1\"\n")]);
    assert_fails(&[("script", "#!/bin/sh\nls $1\n")], "SC2086");
    assert_fails(&[("tests/steps.sh", "# shellcheck shell=bash\nls $1\n")], "SC2086");
}

fn python_tests_are_linted_and_formatted() {
    assert_passes(&[("tests/case.py", UNANNOTATED)]);
    assert_fails(&[("tests/case.py", "import os\n")], "F401");
    assert_fails(&[("tests/case", "#!/usr/bin/env python3\nprint( 1 )\n")], "+print(1)");
}

fn python_source_needs_correct_annotations() {
    assert_passes(&[("one/tool.py", ANNOTATED), ("two/tool.py", ANNOTATED)]);
    assert_fails(&[("tool", &format!("#!/usr/bin/python3\n{UNANNOTATED}"))], "no-untyped-def");
    assert_fails(&[("tool.py", &ANNOTATED.replace("-> int", "-> str"))], "return-value");
}

fn go_is_vetted_with_its_tests() {
    let program = "package main\n\nfunc main() { println(next(1)) }\n";
    let next = "package main\n\nfunc next(n int) int { return n + 1 }\n";
    let test = "package main\n\nfunc same(n int) int { n = n; return n }\n";
    assert_passes(&[("a/main.go", program), ("a/next.go", next), ("b/next.go", next)]);
    assert_fails(&[("next.go", next), ("next_test.go", test)], "self-assignment");
}

fn a_linter_that_cannot_be_installed_is_an_error() {
    let empty = tempfile::tempdir().unwrap();
    for (name, cause) in [
        ("a.sh", "cannot install shellcheck"),
        ("a.py", "cannot install ruff"),
        ("a.go", "cannot install go"),
    ] {
        let mut command = xtask();
        command.env("PATH", empty.path()).env("CARGO_TARGET_DIR", empty.path());
        let output = lint(command, &[(name, "")]);
        assert!(!output.status.success() && printed(&output).contains(cause), "{output:?}");
    }
}

fn assert_passes(files: &[(&str, &str)]) {
    let output = lint(xtask(), files);
    assert!(output.status.success(), "{}", printed(&output));
}

fn assert_fails(files: &[(&str, &str)], finding: &str) {
    let output = lint(xtask(), files);
    let printed = printed(&output);
    assert!(!output.status.success() && printed.contains(finding), "expected {finding}: {printed}");
}

fn xtask() -> Command {
    Command::new(env!("CARGO_BIN_EXE_xtask"))
}

fn lint(mut xtask: Command, files: &[(&str, &str)]) -> Output {
    let directory = tempfile::tempdir().unwrap();
    xtask.arg("lint").current_dir(&directory);
    for (name, text) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        if text.starts_with("#!") {
            fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
        }
        xtask.arg(name);
    }
    xtask.output().unwrap()
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}
