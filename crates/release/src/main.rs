//! The `release` command as a standalone binary, without the rest of `quorate-charm`, for tests.

use std::process::ExitCode;

fn main() -> ExitCode {
    release::command(std::env::args_os().skip(1))
}
