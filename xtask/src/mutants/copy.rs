//! The mutated copy of the workspace, below the target directory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::step::{cargo, must, root, target_dir};
use crate::workspace::git;

pub(super) struct MutatedCopy {
    /// Shared with the workspace, so that the dependencies are not compiled again.
    target: PathBuf,
    sources: PathBuf,
}

impl MutatedCopy {
    /// Brings the copy up to date with the tracked files, taking the text in `mutated` where there is one.
    pub(super) fn update(mutated: &BTreeMap<String, String>) -> Result<Self> {
        let target = std::path::absolute(target_dir())?;
        let (sources, index) = (target.join("mutants/sources"), target.join("mutants/files"));
        let tracked = git(&["ls-files", "-z"])?;
        let files: BTreeSet<&str> =
            tracked.split_terminator('\0').filter(|file| root().join(file).is_file()).collect();
        let earlier = fs::read_to_string(&index).unwrap_or_default();
        let deleted = earlier.split_terminator('\0').filter(|file| !files.contains(file));
        for path in deleted.map(|file| sources.join(file)).filter(|path| path.is_file()) {
            fs::remove_file(&path).with_context(|| format!("cannot delete {}", path.display()))?;
            // cargo would take an empty directory for a broken crate. Only an empty one can be removed.
            _ = path.ancestors().skip(1).try_for_each(fs::remove_dir);
        }
        write_if_changed(&index, tracked.as_bytes())?;
        for file in files {
            let content = match mutated.get(file) {
                Some(text) => text.clone().into_bytes(),
                None => {
                    fs::read(root().join(file)).with_context(|| format!("cannot read {file}"))?
                }
            };
            write_if_changed(&sources.join(file), &content)?;
        }
        Ok(Self { target, sources })
    }

    /// A cargo command that runs in the copy.
    pub(super) fn cargo(&self, args: &[&str]) -> Command {
        let mut command = cargo(args);
        command.arg("--locked").current_dir(&self.sources).env("CARGO_TARGET_DIR", &self.target);
        // cargo names artefacts by their path within the workspace, so it would take the copy's for the workspace's own,
        // and the reverse. The wrapper is part of the name, and `env` changes nothing else.
        command.env("RUSTC_WORKSPACE_WRAPPER", "env");
        command
    }

    /// Builds the simulator, and returns a path to it that `cargo xtask sim` does not overwrite.
    pub(super) fn build_simulator(&self) -> Result<PathBuf> {
        must(&mut self.cargo(&["build", "--profile", "sim", "--package", "quorate-sim"]))?;
        let simulator = self.target.join("mutants/quorate-sim");
        fs::rename(self.target.join("sim/quorate-sim"), &simulator)
            .with_context(|| format!("cannot move the simulator to {}", simulator.display()))?;
        Ok(simulator)
    }
}

/// An unchanged file keeps its modification time, so that cargo does not compile it again.
fn write_if_changed(path: &Path, content: &[u8]) -> Result<()> {
    if fs::read(path).is_ok_and(|old| old == content) {
        return Ok(());
    }
    fs::create_dir_all(path.with_file_name(""))
        .and_then(|()| fs::write(path, content))
        .with_context(|| format!("cannot write {}", path.display()))
}
