//! `cargo xtask test`: runs all tests, or those that a filter selects. The runner's summary is printed last, followed
//! only by the names of flaky tests.

mod repeat;
mod retry;
mod touched;

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::Result;
use clap::Args;
use flate2::Compression;

use crate::charm;
use crate::image;
use crate::reference;
use crate::release;
use crate::step::{self, cargo, has_cargo, must, on_path, target_dir};

/// The variable that gives the product suites the `quorate` binary under test.
const BINARY: &str = "QUORATE_TEST_BINARY";
/// The variable that gives the charm's suites the unpacked charm under test.
const CHARM: &str = "QUORATE_TEST_CHARM";
/// The variable that gives the installation suite the Debian package under test.
const PACKAGE: &str = "QUORATE_TEST_PACKAGE";
/// The variable that gives the Docker suite the image archive under test.
const IMAGE: &str = "QUORATE_TEST_IMAGE";
/// The package whose suites deploy the charm.
const CHARM_SUITES: &str = "quorate-model";
/// The package whose suites start the member, and install it.
const PRODUCT_SUITES: &str = "quorate-tests";

#[derive(Args)]
pub(crate) struct Options {
    /// Run the tests this many times under CPU load: those that the filter selects, or else those in changed files.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(u16).range(1..=1000))]
    repeat: Option<u16>,
    /// With --repeat: the commit to compare with to find changed files.
    #[arg(long, value_name = "COMMIT", default_value = "HEAD", requires = "repeat")]
    since: String,
    /// Arguments passed unchanged to the test runner: test names, -p crate, and so on.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FILTER")]
    filter: Vec<String>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    match options.repeat {
        Some(times) => repeat::run(times, &options.since, &options.filter),
        None => run_once(&options.filter),
    }
}

fn run_once(filter: &[String]) -> Result<ExitCode> {
    let suites = Suites::prepare(filter)?;
    if !has_cargo("nextest") {
        // Documentation has no examples to run, so both runners leave it out.
        let mut command = cargo(["test", "--locked", "--tests", "--no-fail-fast"]);
        return step::run(suites.tell(&mut command).args(filter));
    }
    let mut command = suites.nextest();
    command.args(filter);
    if std::env::var_os("CI").is_some() {
        retry::run(&suites, &mut command)
    } else {
        step::run(&mut command)
    }
}

/// The artefacts under test, and the package scope of the run.
pub(crate) struct Suites {
    scope: Option<&'static str>,
    member: OsString,
    charm: Option<OsString>,
    package: Option<OsString>,
    image: Option<OsString>,
}

impl Suites {
    /// Builds the artefacts that no test target builds, and installs etcd and the other third-party tools.
    fn prepare(filter: &[String]) -> Result<Self> {
        let (charm, member) = std::thread::scope(|threads| -> Result<_> {
            // Install in parallel with the build: it mostly waits for downloads.
            threads.spawn(reference::provide);
            Ok((deploys_charm(filter).then(unpacked_charm).transpose()?, member_process(filter)?))
        })?;
        let package = installs(filter).then(|| debian_package(&member)).transpose()?;
        let has_docker = ["docker", "busybox"].iter().all(|name| on_path(name).is_some());
        let image = (installs(filter) && has_docker).then(|| image_archive(&member)).transpose()?;
        Ok(Self { scope: scope(filter), member, charm, package, image })
    }

    /// Prepares the suites of all crates, without building the Debian package or the image.
    pub(crate) fn prepare_members_and_charm() -> Result<Self> {
        reference::provide();
        let (charm, member) = (Some(unpacked_charm()?), member_process(&[])?);
        Ok(Self { scope: scope(&[]), member, charm, package: None, image: None })
    }

    pub(crate) fn nextest(&self) -> Command {
        let mut command = cargo(["nextest", "run", "--locked", "--no-fail-fast"]);
        self.tell(&mut command);
        command
    }

    fn tell<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        if let Some(charm) = &self.charm {
            command.env(CHARM, charm);
        }
        if let Some(package) = &self.package {
            command.env(PACKAGE, package);
        }
        if let Some(image) = &self.image {
            command.env(IMAGE, image);
        }
        command.env(BINARY, &self.member).args(self.scope)
    }
}

/// The `quorate` binary that the product suites start, with `quoratectl` in the same directory.
fn member_process(filter: &[String]) -> Result<OsString> {
    if let Some(named) = std::env::var_os(BINARY) {
        return Ok(named);
    }
    if scope(filter).is_some() {
        charm::build_workspace()?;
    } else {
        must(&mut cargo([
            "build",
            "--locked",
            "--package",
            "quorate",
            "--package",
            "quorate-ctl",
        ]))?;
    }
    Ok(target_dir().join("debug").join("quorate").into())
}

/// The charm under test: from `QUORATE_TEST_CHARM` if set, otherwise built and packed from this workspace.
fn unpacked_charm() -> Result<OsString> {
    if let Some(named) = std::env::var_os(CHARM) {
        return Ok(named);
    }
    let directory = target_dir().join("charm/tests");
    charm::write_tree(charm::Profile::Dev, &directory)?;
    charm::pack(charm::Profile::Dev, &directory)?;
    Ok(directory.into())
}

/// The Debian package under test: from `QUORATE_TEST_PACKAGE` if set, otherwise built around `member`.
fn debian_package(member: &OsStr) -> Result<OsString> {
    if let Some(named) = std::env::var_os(PACKAGE) {
        return Ok(named);
    }
    let place = target_dir().join("release-archive/tests");
    let member = Path::new(member);
    let programs = release::Programs::read(member, &member.with_file_name("quoratectl"))?;
    Ok(release::write_package(&programs, &place, Compression::fast())?.into())
}

/// The image under test: from `QUORATE_TEST_IMAGE` if set, otherwise built around `member`.
fn image_archive(member: &OsStr) -> Result<OsString> {
    if let Some(named) = std::env::var_os(IMAGE) {
        return Ok(named);
    }
    Ok(image::write(charm::Profile::Dev, &Path::new(member).with_file_name(""))?.into())
}

/// Whether the filter may select the package and image suites. Never with `QUORATE_TEST_BINARY`, which may name a real
/// etcd, for which no package is built here.
fn installs(filter: &[String]) -> bool {
    let is_selected = filter.iter().any(|word| word.ends_with(PRODUCT_SUITES));
    std::env::var_os(BINARY).is_none() && (scope(filter).is_some() || is_selected)
}

/// Whether the charm's suites may be among what the filter selects.
fn deploys_charm(filter: &[String]) -> bool {
    scope(filter).is_some() || filter.iter().any(|word| word.ends_with(CHARM_SUITES))
}

/// All crates, unless the filter names some.
fn scope(filter: &[String]) -> Option<&'static str> {
    let names_crate = |word: &String| word.starts_with("-p") || word.starts_with("--package");
    (!filter.iter().any(names_crate)).then_some("--workspace")
}
