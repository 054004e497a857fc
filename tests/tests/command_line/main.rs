//! The command line: configuration files, arguments, and the error messages for mistakes.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod bitnami;
mod check;
mod files;
mod open_files;
mod peers;
mod place;
mod words;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    bitnami::add(&mut suite);
    check::add(&mut suite);
    files::add(&mut suite);
    open_files::add(&mut suite);
    peers::add(&mut suite);
    words::add(&mut suite);
    suite.main()
}
