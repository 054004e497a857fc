//! `cargo xtask bench`: benchmarks this build against etcd.

use std::process::ExitCode;

use anyhow::Result;

use crate::reference;
use crate::step::{self, cargo, must};

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    reference::provide();
    must(&mut cargo(["build", "--profile", "dist", "--locked", "--package", "quorate"]))?;
    let compare = ["run", "--profile", "dist", "--locked", "--package", "quorate-benches"];
    step::run(cargo(compare).args(["--bin", "compare", "--"]).args(args))
}
