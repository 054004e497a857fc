//! The workspace's packages as cargo reports them, and its changed files as git reports them.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::step::{cargo, output, root};

/// The part of `cargo metadata` that xtask uses.
#[derive(Deserialize)]
pub(crate) struct Workspace {
    pub(crate) packages: Vec<Package>,
}

#[derive(Default, Deserialize)]
pub(crate) struct Package {
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) manifest_path: PathBuf,
    /// The registry; `None` for a package of this repository.
    pub(crate) source: Option<String>,
    /// An SPDX expression.
    pub(crate) license: Option<String>,
    pub(crate) authors: Vec<String>,
    /// Dependencies of every kind: normal, build and dev.
    pub(crate) dependencies: Vec<Dependency>,
    pub(crate) targets: Vec<Target>,
}

#[derive(Deserialize)]
pub(crate) struct Dependency {
    pub(crate) name: String,
}

#[derive(Deserialize)]
pub(crate) struct Target {
    pub(crate) name: String,
    pub(crate) kind: Vec<String>,
    pub(crate) src_path: PathBuf,
}

impl Workspace {
    /// The workspace's own packages.
    pub(crate) fn members() -> Result<Self> {
        Self::read(&["--no-deps"])
    }

    /// The workspace's packages and all their dependencies, for this machine's platform.
    pub(crate) fn with_dependencies() -> Result<Self> {
        let version = output(&mut cargo(["--version", "--verbose"]))?;
        let host = version.lines().find_map(|line| line.strip_prefix("host: "));
        Self::read(&["--filter-platform", host.context("cargo --version printed no host triple")?])
    }

    fn read(options: &[&str]) -> Result<Self> {
        let text = output(cargo(["metadata", "--locked", "--format-version", "1"]).args(options))?;
        serde_json::from_str(&text).context("cannot parse the output of cargo metadata")
    }
}

/// The files that differ from `commit`, including untracked and deleted ones, as absolute paths.
pub(crate) fn changed_since(commit: &str) -> Result<Vec<PathBuf>> {
    let changed = git(&["diff", "--name-only", "--no-renames", "-z", commit, "--"])?;
    let new = git(&["ls-files", "--others", "--exclude-standard", "-z"])?;
    Ok((changed + &new).split_terminator('\0').map(|file| root().join(file)).collect())
}

/// The standard output of a git command in the workspace.
pub(crate) fn git(arguments: &[&str]) -> Result<String> {
    output(Command::new("git").args(arguments).current_dir(root()))
}
