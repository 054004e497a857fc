//! `cargo xtask bench`: benchmarks this build against etcd.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::{self, cargo, must};
use crate::test::Need;
use crate::{charm, pgo, reference};

pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    reference::provide(&[Need::Etcd].into())?;
    let mut build = charm::server_build();
    build.args(["--bin", "quoratectl"]);
    pgo::use_profile(&mut build);
    must(&mut build)?;
    let compare = ["run", "--profile", "dist", "--locked", "--package", "quorate-benches"];
    let mut compare = cargo(compare);
    compare.args(["--bin", "compare", "--"]).args(args);
    if pgo::has_profile() {
        compare.arg("--pgo");
    }
    step::run(&mut compare)
}
