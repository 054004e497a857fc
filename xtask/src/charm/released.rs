//! Builds the charm of a release from git history, for the upgrade tests.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, Result};

use super::build::{Executables, SHIPPED, architecture, program_names};
use super::{plan, tree};
use crate::step::{cargo, must, target_dir};
use crate::workspace::git;

/// The commit of release 0.6. Move it on after each release.
pub(crate) const NEWEST_RELEASE: &str = "97c754e4213439d0bd2fc0d4377001d3deee977c";

/// The unpacked charm of the release at `commit`, with its `quorate` and `quoratectl` in `bin`. It is built once.
pub(crate) fn of_release(commit: &str) -> Result<PathBuf> {
    let released = cache_dir().join("released");
    let charm = released.join(commit);
    if charm.exists() {
        return Ok(charm);
    }
    eprintln!(
        "building release {commit:.8} for the upgrade tests; this takes minutes, and is kept in {}",
        released.display()
    );
    fs::create_dir_all(&released)?;
    let source = tempfile::tempdir_in(&released)?;
    let source = source.path();
    extract(commit, source)?;
    let mut build = cargo(["build", "--locked", "--target-dir", "target"]);
    build.args(
        SHIPPED.iter().flat_map(|(package, program)| ["--package", package, "--bin", program]),
    );
    must(
        build
            .current_dir(source)
            .env("CARGO_INCREMENTAL", "0")
            .env("CARGO_PROFILE_DEV_DEBUG", "false"),
    )?;
    let [member, tool, program, launcher] =
        SHIPPED.map(|(_, program)| source.join("target/debug").join(program));
    let (hooks, actions) = (program_names(source, "hooks")?, program_names(source, "actions")?);
    let built = Executables { hooks, actions, launcher, member, tool, program };
    tree::write(&plan::deployable(source, &built), &charm)?;
    Ok(charm)
}

/// The charm that the release at `commit` packs itself. Unlike a debug build, it runs on every base. It is built once.
pub(crate) fn packed_release(commit: &str) -> Result<PathBuf> {
    let packed = cache_dir().join("packed");
    let charm = packed.join(format!("{commit}.charm"));
    if !charm.exists() {
        eprintln!(
            "packing release {commit:.8}; this takes minutes, and is kept in {}",
            packed.display()
        );
        fs::create_dir_all(&packed)?;
        let source = tempfile::tempdir_in(&packed)?;
        let target = source.path().join("target");
        extract(commit, source.path())?;
        must(cargo(["xtask", "charm"]).current_dir(&source).env("CARGO_TARGET_DIR", &target))?;
        fs::rename(target.join(format!("charm/quorate_{}.charm", architecture()?)), &charm)?;
    }
    Ok(charm)
}

/// A release never changes, so all of a user's checkouts share its build.
fn cache_dir() -> PathBuf {
    let absolute = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let cache = absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")));
    cache.map_or_else(target_dir, |cache| cache.join("quorate"))
}

fn extract(commit: &str, directory: &Path) -> Result<()> {
    let archive = directory.join("source.tar");
    git(&["archive", "--output", &archive.to_string_lossy(), commit])
        .context("the release is not in this checkout's history; run `git fetch --unshallow`")?;
    Ok(tar::Archive::new(fs::File::open(&archive)?).unpack(directory)?)
}
