//! Builds and installs what a plan needs, and names it to the suites in environment variables.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use flate2::Compression;

use super::plan::{Need, Plan};
use crate::charm::{self, Profile};
use crate::step::{cargo, must, on_path, target_dir};
use crate::{image, reference, release};

/// The suites and cases to run. Without it the harness lists every case.
const CASES: &str = "QUORATE_TEST_CASES";
/// The `quorate` binary under test, with `quoratectl` in the same directory.
const BINARY: &str = "QUORATE_TEST_BINARY";
/// The unpacked charm under test.
const CHARM: &str = "QUORATE_TEST_CHARM";
/// The packed charm under test.
pub(super) const PACKED_CHARM: &str = "QUORATE_TEST_PACKED_CHARM";
/// The Debian package under test, with the release archive in the same directory.
const PACKAGE: &str = "QUORATE_TEST_PACKAGE";
/// The image archive under test.
const IMAGE: &str = "QUORATE_TEST_IMAGE";
/// The unpacked charm of the newest release.
const EARLIER_CHARM: &str = "QUORATE_TEST_EARLIER_CHARM";
/// The `quorate` binary of the newest release, with `quoratectl` in the same directory.
const EARLIER_BINARY: &str = "QUORATE_TEST_EARLIER_BINARY";
/// Makes the charm's lifecycles use the `juju` on the PATH instead of the stand-in. Only `--juju` passes it on.
pub(super) const REAL_JUJU: &str = "QUORATE_TEST_JUJU";
/// Starts each test without the library path that cargo sets. No test needs it, and the dynamic loader would search its
/// directories in every child process, which is a third of the time of the hooks' tests.
pub(crate) const RUNNER: &str = r#"target.'cfg(all())'.runner = ["env", "-u", "LD_LIBRARY_PATH"]"#;
/// The package whose suites deploy the charm.
const CHARM_SUITES: &str = "quorate-model";

/// The environment of a test run whose artefacts and tools exist.
pub(crate) struct Prepared {
    /// Whether the filter names no package.
    is_workspace: bool,
    variables: Vec<(&'static str, OsString)>,
}

impl Prepared {
    /// Builds the tests and the artefacts that `plan` needs, and installs its tools. An artefact whose variable is set
    /// already is not built.
    pub(crate) fn new(plan: &Plan, filter: &[String]) -> Result<Self> {
        let names_package = |word: &String| word.starts_with("-p") || word.starts_with("--package");
        let is_workspace = !filter.iter().any(names_package);
        let mut prepared = Self { is_workspace, variables: Vec::new() };
        prepared.variables.extend(plan.cases.as_ref().map(|cases| (CASES, cases.join(" ").into())));
        let has_charm = is_workspace || filter.iter().any(|word| word.ends_with(CHARM_SUITES));
        std::thread::scope(|threads| {
            // Install in parallel with the build: it mostly waits for downloads.
            let installing = threads.spawn(|| reference::provide(&plan.needs));
            if has_charm { prepared.add_charm(plan) } else { build_programs() }?;
            installing.join().expect("the installer does not panic")
        })?;
        // The variable may name a real etcd, around which no package is built.
        if env::var_os(BINARY).is_none() {
            prepared.add_distributions(plan)?;
        }
        if plan.needs.contains(&Need::NewestRelease) {
            let charm =
                prepared.provide(EARLIER_CHARM, || charm::of_release(charm::NEWEST_RELEASE))?;
            prepared.provide(EARLIER_BINARY, || Ok(charm.join("bin/quorate")))?;
        }
        Ok(prepared)
    }

    pub(crate) fn nextest(&self) -> Command {
        // `--tests` leaves out the examples.
        let mut command = cargo(["nextest", "run", "--locked", "--tests"]);
        self.configure(command.args(["--config", RUNNER]));
        command
    }

    /// Gives a test runner's command the variables and the packages of this run.
    pub(super) fn configure<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        command.env_remove(CASES).env_remove(REAL_JUJU).envs(self.variables.iter().cloned());
        command.args(self.is_workspace.then_some("--workspace"))
    }

    fn add_charm(&mut self, plan: &Plan) -> Result<()> {
        if env::var_os(CHARM).is_some() {
            charm::build_workspace()?;
        }
        let tree = self.provide(CHARM, || {
            let directory = target_dir().join("charm/tests");
            charm::write_tree(Profile::Dev, &directory).map(|()| directory)
        })?;
        if plan.needs.contains(&Need::PackedCharm) {
            self.provide(PACKED_CHARM, || charm::pack(Profile::Dev, &tree))?;
        }
        Ok(())
    }

    fn add_distributions(&mut self, plan: &Plan) -> Result<()> {
        let programs = target_dir().join("debug");
        let member = self.provide(BINARY, || Ok(programs.join("quorate")))?;
        if plan.needs.contains(&Need::Package) {
            self.provide(PACKAGE, || debian_package(&member))?;
        }
        let has_docker = ["docker", "busybox"].iter().all(|name| on_path(name).is_some());
        if plan.needs.contains(&Need::Image) && has_docker {
            self.provide(IMAGE, || image::write(Profile::Dev, &programs))?;
        }
        Ok(())
    }

    /// The path in `variable`, or else the one that `build` returns, which the run then gets in that variable.
    pub(super) fn provide(
        &mut self,
        variable: &'static str,
        build: impl FnOnce() -> Result<PathBuf>,
    ) -> Result<PathBuf> {
        let path = env::var_os(variable).map_or_else(build, |named| Ok(named.into()))?;
        self.variables.push((variable, path.clone().into()));
        Ok(path)
    }
}

fn build_programs() -> Result<()> {
    must(&mut cargo(["build", "--locked", "--package", "quorate", "--package", "quorate-ctl"]))
}

fn debian_package(member: &Path) -> Result<PathBuf> {
    let place = target_dir().join("release-archive/tests");
    let programs = release::Programs::read(member, &member.with_file_name("quoratectl"))?;
    release::write_archive(&programs, &place, Compression::none())?;
    release::write_package(&programs, &place, Compression::fast())
}
