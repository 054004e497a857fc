//! `cargo xtask lint`: the layering check, rustfmt, clippy and cargo-deny.

use std::process::ExitCode;

use anyhow::Result;

use crate::layers;
use crate::step::{cargo, has_cargo, must};

pub(crate) fn run() -> Result<ExitCode> {
    sources()?;
    if is_installed("clippy", "rustup component add clippy") {
        let args = ["clippy", "--workspace", "--all-targets", "--locked", "--", "-D", "warnings"];
        must(&mut cargo(args))?;
    }
    if is_installed("deny", "cargo install cargo-deny") {
        must(&mut cargo(["deny", "--locked", "check"]))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The checks that compile nothing.
pub(crate) fn sources() -> Result<()> {
    layers::check()?;
    if is_installed("fmt", "rustup component add rustfmt") {
        must(&mut cargo(["fmt", "--all", "--check"]))?;
    }
    Ok(())
}

/// Whether a cargo subcommand is installed. If not, says that its check is skipped.
pub(crate) fn is_installed(subcommand: &str, remedy: &str) -> bool {
    let is_installed = has_cargo(subcommand);
    if !is_installed {
        eprintln!("skipped: cargo {subcommand} is not installed ({remedy})");
    }
    is_installed
}
