//! What the charm carries, built.
//!
//! All of it in one build of the profile `dist`, so that what the programs share is compiled once.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::ValueEnum;

use super::quiet::quiet;
use super::retarget::retarget;
use crate::step::{cargo, must, on_path, root, target_dir};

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

/// The packages whose programs the charm carries, and the stand-in that plays it.
const PLAYED: &[&str] =
    &["quorate", "quorate-ctl", "quorate-hooks", "quorate-actions", "quorate-model"];

/// The launcher that is in the charm under every name. They differ in nothing but the path that they are
/// started by.
const LAUNCHER: &str = "install";

/// The programs that are shipped, each after its package.
pub(crate) const SHIPPED: [(&str, &str); 4] = [
    ("quorate", "quorate"),
    ("quorate-ctl", "quoratectl"),
    ("quorate-actions", "quorate-charm"),
    ("quorate-hooks", LAUNCHER),
];

/// Names of what the charm carries, and where the built, stripped executables are.
pub(crate) struct Executables {
    /// Names of the hooks.
    pub(crate) hooks: Vec<String>,
    /// Names of the actions.
    pub(crate) actions: Vec<String>,
    /// What Juju starts under these names.
    pub(crate) launcher: PathBuf,
    /// The store.
    pub(crate) member: PathBuf,
    /// The tool, which makes and restores backups.
    pub(crate) tool: PathBuf,
    /// What hooks and actions start.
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

/// Builds everything the charm carries.
pub(crate) fn build(profile: Profile) -> Result<Executables> {
    match profile {
        Profile::Dist => build_programs(profile, &SHIPPED)?,
        Profile::Dev => build_workspace()?,
        Profile::Played => build_played()?,
    }
    let directory = profile.directory();
    Ok(Executables {
        hooks: program_names("hooks")?,
        actions: program_names("actions")?,
        launcher: stripped(directory, LAUNCHER)?,
        member: stripped(directory, "quorate")?,
        tool: stripped(directory, "quoratectl")?,
        program: stripped(directory, "quorate-charm")?,
    })
}

/// Builds all there is, tests included, for tests. In one go, because cargo compiles what packages
/// share once for every selection of packages: each has another union of features.
pub(crate) fn build_workspace() -> Result<()> {
    must(&mut cargo(["build", "--locked", "--workspace", "--all-targets"]))
}

/// Builds the stand-in and what it deploys, in one go as well.
fn build_played() -> Result<()> {
    let packages = PLAYED.iter().flat_map(|package| ["--package", package]);
    must(&mut cargo(["build", "--locked", "--bins"].into_iter().chain(packages)))
}

/// Builds the store and the tool; the store.
pub(crate) fn member(profile: Profile) -> Result<PathBuf> {
    build_programs(profile, &SHIPPED[..2])?;
    stripped(profile.directory(), "quorate")
}

/// Builds the store and the tool; the tool.
pub(crate) fn tool(profile: Profile) -> Result<PathBuf> {
    build_programs(profile, &SHIPPED[..2])?;
    stripped(profile.directory(), "quoratectl")
}

/// Names every shipped package, whichever programs are wanted: the features are the same then, and so is the
/// store of charm, archive and image.
fn build_programs(profile: Profile, programs: &[(&str, &str)]) -> Result<()> {
    let mut command = cargo(["build", "--locked"]);
    if profile == Profile::Dist {
        command.args(["--profile", "dist"]);
    }
    command.args(SHIPPED.iter().flat_map(|(package, _)| ["--package", package]));
    must(command.args(programs.iter().flat_map(|(_, program)| ["--bin", program])))
}

/// Names of a package's programs: one file each in its src/bin, named as Juju names the hook or
/// action.
pub(crate) fn program_names(package: &str) -> Result<Vec<String>> {
    let directory = root().join(package).join("src/bin");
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
    fs::create_dir_all(&place).with_context(|| format!("cannot make {}", place.display()))?;
    let copy = place.join(name);
    if is_newer(&copy, &built) {
        return Ok(copy);
    }
    let Some(strip) = on_path("strip") else {
        bail!("no strip on the PATH; install binutils, which comes with every C compiler");
    };
    // Beside and renamed: another run may be reading the copy.
    let part = place.join(format!(".{name}.{}", std::process::id()));
    quiet(std::process::Command::new(strip).arg("-o").arg(&part).arg(&built))?;
    retarget(&part)?;
    fs::rename(&part, &copy).with_context(|| format!("cannot write {}", copy.display()))?;
    Ok(copy)
}

fn is_newer(copy: &Path, original: &Path) -> bool {
    let changed = |path: &Path| fs::metadata(path).and_then(|data| data.modified());
    matches!((changed(copy), changed(original)), (Ok(copy), Ok(original)) if copy > original)
}
