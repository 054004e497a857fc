//! Locates the unpacked charm that the suites deploy.

use std::env;
use std::path::{Path, PathBuf};

/// The variable that overrides the charm's location.
const VARIABLE: &str = "QUORATE_TEST_CHARM";
/// The command that builds the unpacked charm.
const COMMAND: &str = "cargo xtask charm --profile dev --unpacked target/charm/tests";

/// The unpacked charm: `QUORATE_TEST_CHARM`, else `target/charm/tests`. The error says how to build it.
pub fn tree() -> Result<PathBuf, String> {
    let tree = env::var_os(VARIABLE).map_or_else(default_tree, PathBuf::from);
    if tree.join("metadata.yaml").is_file() && tree.join("bin/quorate").is_file() {
        return Ok(tree);
    }
    Err(format!("no unpacked charm at {}: type `{COMMAND}`", tree.display()))
}

fn default_tree() -> PathBuf {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let target = env::var_os("CARGO_TARGET_DIR").map_or(workspace.join("target"), PathBuf::from);
    target.join("charm/tests")
}
