//! The quick check of a change: lint, the in-process tests of the changed crates and their dependants, and the
//! simulator if it is among them. It builds no package, installs no tool and needs no root.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::Result;
use clap::Args;

use crate::step::{cargo, has_cargo, must, root};
use crate::workspace::{self, Package, Workspace};
use crate::{lint, sim, test};

/// The name of the test binaries whose suites start processes.
const PROCESS_SUITES: &str = "suites";

/// Twice the default of `.config/nextest.toml`: without the simulator, most of the time passes waiting for elections.
const TEST_THREADS: &str = "12";

/// A change of one of these affects every crate.
const BUILD_SETTINGS: [&str; 4] = ["Cargo.toml", "Cargo.lock", ".cargo", ".config"];

/// Packages that embed, or compare with, files outside all crates: docs, deploy, charm descriptors.
const READ_OTHER_FILES: [&str; 5] =
    ["quorate", "quorate-actions", "quorate-ctl", "quorate-hooks", "xtask"];

/// What `cargo xtask check` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// The commit to compare with. Default: where this branch left main.
    #[arg(long, value_name = "COMMIT")]
    since: Option<String>,
    /// Test every crate, changed or not.
    #[arg(long, conflicts_with = "since")]
    all: bool,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let packages = Workspace::members()?.packages;
    let selected = if options.all {
        packages.iter().collect()
    } else {
        let since = options.since.clone().unwrap_or_else(branch_point);
        affected(&packages, &root(), &workspace::changed_since(&since)?)
    };
    lint::sources()?;
    if selected.is_empty() {
        eprintln!("no tests run: no file has changed; use --since COMMIT or --all");
        return Ok(ExitCode::SUCCESS);
    }
    test_in_process(&selected)?;
    if selected.iter().any(|package| package.name == sim::PACKAGE) {
        sim::check()?;
    }
    Ok(ExitCode::SUCCESS)
}

fn test_in_process(selected: &[&Package]) -> Result<()> {
    let has_clippy = lint::is_installed("clippy", "rustup component add clippy");
    // With one selection of packages for every run, cargo resolves the same features and compiles only what changed.
    must(&mut incremental(has_clippy, &["build", "--workspace", "--all-targets"]))?;
    if has_cargo("nextest") {
        let mut command = incremental(has_clippy, &["nextest", "run", "--workspace", "--tests"]);
        command.args(["--config", test::RUNNER, "--no-tests=warn", "-E", &filter(selected)]);
        return must(command.args(["--test-threads", TEST_THREADS]));
    }
    for package in selected {
        let mut command = incremental(has_clippy, &["test", "--package", &package.name]);
        for (kind, flag) in [("lib", "--lib"), ("bin", "--bins")] {
            command.args(targets(package, kind).next().map(|_| flag));
        }
        let in_process = targets(package, "test").filter(|name| *name != PROCESS_SUITES);
        must(command.args(in_process.flat_map(|name| ["--test", name])))?;
    }
    Ok(())
}

/// A cargo command that compiles the workspace's crates incrementally and through clippy, so that linting needs no pass
/// of its own. cargo keeps these artefacts beside those of `cargo xtask test`; the two share only the dependencies.
fn incremental(has_clippy: bool, args: &[&str]) -> Command {
    let mut command = cargo(args);
    command
        .arg("--locked")
        .env("CARGO_INCREMENTAL", "1")
        .env("CARGO_PROFILE_DEV_CODEGEN_UNITS", "256");
    if has_clippy {
        // The variables that `cargo clippy -- -Dwarnings` sets.
        command.env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver").env("CLIPPY_ARGS", "-Dwarnings");
    }
    command
}

/// Without a branch named main, only uncommitted changes count.
fn branch_point() -> String {
    workspace::git(&["merge-base", "HEAD", "main"])
        .map_or_else(|_| "HEAD".to_owned(), |commit| commit.trim().to_owned())
}

/// The packages that contain the changed files, and all that depend on them.
fn affected<'a>(packages: &'a [Package], root: &Path, changed: &[PathBuf]) -> Vec<&'a Package> {
    let mut names = BTreeSet::new();
    for file in changed {
        let owners =
            packages.iter().filter(|it| file.starts_with(it.manifest_path.with_file_name("")));
        match owners.max_by_key(|it| it.manifest_path.components().count()) {
            Some(owner) => names.extend([owner.name.as_str()]),
            None if BUILD_SETTINGS.iter().any(|name| file.starts_with(root.join(name))) => {
                return packages.iter().collect();
            }
            None => names.extend(READ_OTHER_FILES),
        }
    }
    let mut unvisited = Vec::from_iter(names.iter().copied());
    while let Some(name) = unvisited.pop() {
        let dependants = packages.iter().filter(|it| depends_on(it, name));
        unvisited.extend(dependants.map(|it| it.name.as_str()).filter(|name| names.insert(name)));
    }
    packages.iter().filter(|it| names.contains(it.name.as_str())).collect()
}

/// A nextest filterset for the in-process tests of these packages.
fn filter(packages: &[&Package]) -> String {
    let packages: Vec<_> = packages.iter().map(|it| format!("package(={})", it.name)).collect();
    format!("({}) & !binary(={PROCESS_SUITES})", packages.join(" | "))
}

fn targets<'a>(package: &'a Package, kind: &'a str) -> impl Iterator<Item = &'a str> {
    let of_kind = package.targets.iter().filter(move |it| it.kind.iter().any(|own| own == kind));
    of_kind.map(|target| target.name.as_str())
}

fn depends_on(package: &Package, name: &str) -> bool {
    package.dependencies.iter().any(|dependency| dependency.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected<'a>(packages: &'a [Package], files: &[&str]) -> Vec<&'a Package> {
        let files: Vec<_> = files.iter().map(|file| root().join(file)).collect();
        affected(packages, &root(), &files)
    }

    #[test]
    fn a_change_selects_its_crate_and_the_dependants() {
        let packages = Workspace::members().unwrap().packages;
        let names = |files: &[&str]| -> BTreeSet<&str> {
            selected(&packages, files).iter().map(|it| it.name.as_str()).collect()
        };
        let of_store = names(&["crates/store/src/deleted.rs"]);
        for name in ["quorate-store", "quorate-storage", "quorate-raft", "quorate", "quorate-ctl"] {
            assert!(of_store.contains(name), "{name} is not in {of_store:?}");
        }
        assert!(of_store.contains(sim::PACKAGE));
        assert!(!names(&["ctl/src/main.rs"]).contains(sim::PACKAGE));
        assert!(!of_store.contains("quorate-api") && !of_store.contains("quorate-juju"));
        assert_eq!(names(&["tests/model/src/lib.rs"]), ["quorate-model"].into());
        assert!(names(&["docs/reference/flags.md"]).is_superset(&READ_OTHER_FILES.into()));
        assert_eq!(names(&["Cargo.lock"]).len(), packages.len());
        assert!(names(&[]).is_empty());
    }

    #[test]
    fn suites_that_start_members_are_left_out() {
        let packages = Workspace::members().unwrap().packages;
        let named = |name: &str| packages.iter().find(|it| it.name == name).unwrap();
        assert_eq!(
            filter(&["quorate-store", "quorate-ctl"].map(named)),
            "(package(=quorate-store) | package(=quorate-ctl)) & !binary(=suites)"
        );
    }
}
