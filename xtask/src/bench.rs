//! `cargo xtask bench`: benchmarks this build against etcd.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::{self, cargo, must};
use crate::test::Need;
use crate::{charm, pgo, reference};

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    reference::provide(&[Need::Etcd].into())?;
    let mut build = charm::server_build();
    pgo::use_profile(&mut build);
    must(&mut build)?;
    let compare = ["run", "--profile", "dist", "--locked", "--package", "quorate-benches"];
    step::run(cargo(compare).args(["--bin", "compare", "--"]).args(args))
}
