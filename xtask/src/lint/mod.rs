//! `cargo xtask lint`: the layering check, rustfmt, the linters of other languages, clippy and cargo-deny.

mod files;
mod linters;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use crate::layers;
use crate::step::{cargo, has_cargo, must, root};

/// What `cargo xtask lint` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// Check only these shell, Python or Go files, even if they are exempt.
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    if !options.files.is_empty() {
        let named = options.files.iter().map(|path| files::named(&root(), path));
        linters::check(&named.collect::<Result<Vec<_>>>()?)?;
        return Ok(ExitCode::SUCCESS);
    }
    sources()?;
    linters::check(&files::not_exempt(&root())?)?;
    if is_installed("clippy", "rustup component add clippy") {
        let args = ["clippy", "--workspace", "--all-targets", "--locked", "--", "-D", "warnings"];
        must(&mut cargo(args))?;
    }
    if is_installed("deny", "cargo install cargo-deny") {
        must(&mut cargo(["deny", "--locked", "check"]))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The checks that compile and install nothing.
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
