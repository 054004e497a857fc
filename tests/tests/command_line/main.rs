//! What people type and write for a member: files, words, and the lines that answer a mistake.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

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
    check::add(&mut suite);
    files::add(&mut suite);
    open_files::add(&mut suite);
    peers::add(&mut suite);
    words::add(&mut suite);
    suite.main()
}
