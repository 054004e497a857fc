//! Regenerates the Rust code for etcd's protobuf messages. The test that checks it against the .proto files also writes
//! it, so that ordinary builds need no protobuf compiler.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::{self, cargo};

pub(crate) fn run() -> Result<ExitCode> {
    let test = ["test", "--locked", "--package", "xtask", "--test", "messages"];
    step::run(cargo(test).env("QUORATE_DOCS", "write"))
}
