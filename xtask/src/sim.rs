//! `cargo xtask sim`: builds the simulator with optimisation and runs it.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::{self, cargo};

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    let simulator = ["run", "--profile", "sim", "--locked", "--package", "quorate-sim", "--"];
    step::run(cargo(simulator).args(args))
}
