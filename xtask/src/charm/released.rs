//! Builds the charm of the newest release from git history, for the upgrade tests.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::build::{Executables, SHIPPED, program_names};
use super::{plan, tree};
use crate::step::{cargo, must, target_dir};
use crate::workspace::git;

/// The commit of release 0.3. Move it on after each release.
const NEWEST_RELEASE: &str = "fc3d11eab7817e87331ff459af3de8c17d68a5dc";

/// The unpacked charm of the newest release, with its `quorate` and `quoratectl` in `bin`. It is built once.
pub(crate) fn of_newest_release() -> Result<PathBuf> {
    let released = target_dir().join("released");
    let charm = released.join(NEWEST_RELEASE);
    if charm.exists() {
        return Ok(charm);
    }
    eprintln!(
        "building the newest release for the upgrade tests; this takes minutes, but only once"
    );
    fs::create_dir_all(&released)?;
    let source = tempfile::tempdir_in(&released)?;
    let source = source.path();
    extract(source)?;
    let mut build = cargo(["build", "--locked", "--target-dir", "target"]);
    build.args(
        SHIPPED.iter().flat_map(|(package, program)| ["--package", package, "--bin", program]),
    );
    must(build.current_dir(source).env("CARGO_INCREMENTAL", "0"))?;
    let [member, tool, program, launcher] =
        SHIPPED.map(|(_, program)| source.join("target/debug").join(program));
    let (hooks, actions) = (program_names(source, "hooks")?, program_names(source, "actions")?);
    let built = Executables { hooks, actions, launcher, member, tool, program };
    tree::write(&plan::deployable(source, &built), &charm)?;
    Ok(charm)
}

fn extract(directory: &Path) -> Result<()> {
    let archive = directory.join("source.tar");
    git(&["archive", "--output", &archive.to_string_lossy(), NEWEST_RELEASE]).context(
        "the newest release is not in this checkout's history; run `git fetch --unshallow`",
    )?;
    Ok(tar::Archive::new(fs::File::open(&archive)?).unpack(directory)?)
}
