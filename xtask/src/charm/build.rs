//! Builds the executables that the charm ships.
//!
//! All are built in one cargo invocation with the `dist` profile, so that shared dependencies are compiled once.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use clap::ValueEnum;

use super::retarget::retarget;
use crate::pgo;
use crate::step::{cargo, must, on_path, quiet, root, target_dir};

/// How to build.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Profile {
    /// What is deployed.
    #[value(alias = "release")]
    Dist,
    /// What tests use: built with them.
    Dev,
    /// What `cargo xtask model` deploys: built with the stand-in, without tests.
    #[value(skip)]
    Played,
}

impl Profile {
    /// Where cargo leaves the programs, below the target directory.
    fn directory(self) -> &'static str {
        if self == Self::Dist { "dist" } else { "debug" }
    }
}

/// The packages whose programs the charm ships, and `quorate-model`, the stand-in for Juju that runs it.
const SIMULATED_PACKAGES: &[&str] =
    &["quorate", "quorate-ctl", "quorate-hooks", "quorate-actions", "quorate-model"];

/// The launcher binary that is shipped under every hook and action name. The launchers differ only in the path by which
/// they are invoked.
const LAUNCHER: &str = "install";

/// The shipped programs, as (package, binary).
pub(crate) const SHIPPED: [(&str, &str); 4] = [
    ("quorate", "quorate"),
    ("quorate-ctl", "quoratectl"),
    ("quorate-actions", "quorate-charm"),
    ("quorate-hooks", LAUNCHER),
];

/// The charm's hook and action names, and the paths of its stripped executables.
pub(crate) struct Executables {
    /// Names of the hooks.
    pub(crate) hooks: Vec<String>,
    /// Names of the actions.
    pub(crate) actions: Vec<String>,
    /// The launcher that Juju runs under each hook and action name.
    pub(crate) launcher: PathBuf,
    /// The server, `quorate`.
    pub(crate) member: PathBuf,
    /// `quoratectl`, which creates and restores backups.
    pub(crate) tool: PathBuf,
    /// `quorate-charm`, which the launcher starts to run hooks and actions.
    pub(crate) program: PathBuf,
}

/// Debian's and Juju's name of the architecture this machine builds for.
///
/// # Errors
/// When the charm's manifest has no base for it.
pub(crate) fn architecture() -> Result<&'static str> {
    match std::env::consts::ARCH {
        "x86_64" => Ok("amd64"),
        "aarch64" => Ok("arm64"),
        other => {
            bail!("{other} machines have no base in manifest.yaml; build on x86_64 or aarch64")
        }
    }
}

/// Builds all executables that the charm ships.
pub(crate) fn build(profile: Profile) -> Result<Executables> {
    match profile {
        Profile::Dist => build_programs(profile, &SHIPPED)?,
        Profile::Dev => build_workspace()?,
        Profile::Played => build_for_simulator()?,
    }
    let directory = profile.directory();
    Ok(Executables {
        hooks: program_names(&root(), "hooks")?,
        actions: program_names(&root(), "actions")?,
        launcher: stripped(directory, LAUNCHER)?,
        member: stripped(directory, "quorate")?,
        tool: stripped(directory, "quoratectl")?,
        program: stripped(directory, "quorate-charm")?,
    })
}

/// Builds the workspace's tests and the shipped programs. It uses one invocation because each package selection unifies
/// features differently, so cargo would recompile the shared dependencies for each.
pub(crate) fn build_workspace() -> Result<()> {
    let mut command = cargo(["build", "--locked", "--workspace", "--tests"]);
    must(command.args(SHIPPED.iter().flat_map(|(_, program)| ["--bin", program])))
}

/// Builds `quorate-model` and the charm's programs, also in one invocation.
fn build_for_simulator() -> Result<()> {
    let packages = SIMULATED_PACKAGES.iter().flat_map(|package| ["--package", package]);
    must(&mut cargo(["build", "--locked", "--bins"].into_iter().chain(packages)))
}

/// Builds `quorate` and `quoratectl`, and returns the path of the stripped `quorate`.
pub(crate) fn member(profile: Profile) -> Result<PathBuf> {
    build_programs(profile, &SHIPPED[..2])?;
    stripped(profile.directory(), "quorate")
}

/// Builds `quorate` and `quoratectl`, and returns the path of the stripped `quoratectl`.
pub(crate) fn tool(profile: Profile) -> Result<PathBuf> {
    build_programs(profile, &SHIPPED[..2])?;
    stripped(profile.directory(), "quoratectl")
}

/// The command that builds only `quorate` as it is shipped, without a PGO profile.
pub(crate) fn server_build() -> Command {
    build_command(Profile::Dist, &SHIPPED[..1])
}

fn build_programs(profile: Profile, programs: &[(&str, &str)]) -> Result<()> {
    let mut command = build_command(profile, programs);
    if profile == Profile::Dist {
        pgo::use_profile(&mut command);
    }
    must(&mut command)
}

/// Always selects every shipped package. Features then resolve identically, so the charm, the release archive and the
/// image contain the same `quorate`.
fn build_command(profile: Profile, programs: &[(&str, &str)]) -> Command {
    let mut command = cargo(["build", "--locked"]);
    if profile == Profile::Dist {
        command.args(["--profile", "dist"]);
    }
    command.args(SHIPPED.iter().flat_map(|(package, _)| ["--package", package]));
    command.args(programs.iter().flat_map(|(_, program)| ["--bin", program]));
    command
}

/// Names of a package's programs: one file each in its src/bin, named as Juju names the hook or
/// action.
pub(crate) fn program_names(source: &Path, package: &str) -> Result<Vec<String>> {
    let directory = source.join(package).join("src/bin");
    let files = fs::read_dir(&directory)
        .with_context(|| format!("no programs in {}", directory.display()))?;
    let mut names = Vec::new();
    for file in files {
        let path = file?.path();
        if path.extension().is_some_and(|extension| extension == "rs") {
            let stem = path.file_stem().unwrap_or_default();
            names.push(stem.to_string_lossy().into_owned());
        }
    }
    names.sort();
    Ok(names)
}

/// A copy of a built program without symbols and debug information, which are most of its bytes,
/// and without needless dependencies on this machine's glibc.
fn stripped(directory: &str, name: &str) -> Result<PathBuf> {
    let built = target_dir().join(directory).join(name);
    let place = target_dir().join("charm/stripped").join(directory);
    fs::create_dir_all(&place).with_context(|| format!("cannot create {}", place.display()))?;
    let copy = place.join(name);
    if is_newer(&copy, &built) {
        return Ok(copy);
    }
    let Some(strip) = on_path("strip") else {
        bail!("no strip on the PATH; install binutils, which comes with every C compiler");
    };
    // Write to a temporary name and rename: another run may be reading the copy.
    let part = place.join(format!(".{name}.{}", std::process::id()));
    quiet(Command::new(strip).arg("-o").arg(&part).arg(&built))?;
    retarget(&part)?;
    fs::rename(&part, &copy).with_context(|| format!("cannot write {}", copy.display()))?;
    Ok(copy)
}

fn is_newer(copy: &Path, original: &Path) -> bool {
    let changed = |path: &Path| fs::metadata(path).and_then(|data| data.modified());
    matches!((changed(copy), changed(original)), (Ok(copy), Ok(original)) if copy > original)
}
