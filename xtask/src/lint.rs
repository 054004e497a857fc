//! `cargo xtask lint`: the layering check, rustfmt, clippy and cargo-deny.

use std::process::ExitCode;

use anyhow::Result;

use crate::layers;
use crate::step::{cargo, has_cargo, must};

/// Set to `clippy-driver` when a full build follows anyway: clippy then checks each workspace crate during that build,
/// instead of in a separate pass.
const WRAPPER: &str = "RUSTC_WORKSPACE_WRAPPER";

pub(crate) fn run() -> Result<ExitCode> {
    sources()?;
    if_installed("deny", &["--locked", "check"], "cargo install cargo-deny")?;
    Ok(ExitCode::SUCCESS)
}

/// The checks that need no network; cargo-deny downloads a database of advisories.
pub(crate) fn sources() -> Result<()> {
    layers::check()?;
    if_installed("fmt", &["--all", "--check"], "rustup component add rustfmt")?;
    if std::env::var_os(WRAPPER).is_some_and(|name| name == "clippy-driver") {
        eprintln!("skipping cargo clippy: the build runs clippy");
        return Ok(());
    }
    let args = ["--workspace", "--all-targets", "--locked", "--", "-D", "warnings"];
    if_installed("clippy", &args, "rustup component add clippy")
}

fn if_installed(subcommand: &str, args: &[&str], remedy: &str) -> Result<()> {
    if has_cargo(subcommand) {
        return must(cargo([subcommand]).args(args));
    }
    eprintln!("skipped: cargo {subcommand} is not installed ({remedy})");
    Ok(())
}
