//! `cargo xtask sim`: builds the simulator with optimisation and runs it.

use std::process::{Command, ExitCode};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;

use crate::step::{self, cargo, must};

pub(crate) const PACKAGE: &str = "quorate-sim";

/// About 15 s on two cores.
const FRESH_SEEDS: u64 = 24;

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    step::run(simulator().args(args))
}

/// Runs every script, and some seeds that no earlier call has run.
pub(crate) fn check() -> Result<()> {
    must(simulator().arg("--all-scenarios"))?;
    let first_seed = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() * FRESH_SEEDS;
    must(simulator().args([format!("--seed={first_seed}"), format!("--seeds={FRESH_SEEDS}")]))
}

fn simulator() -> Command {
    cargo(["run", "--profile", "sim", "--locked", "--package", PACKAGE, "--"])
}
