//! The Debian package in an empty root: installed, started, stopped, removed, and what stays. Also the
//! documentation's guides, run as printed.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod beside_etcd;
mod guides;
mod lab;
mod life;
mod system;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    beside_etcd::add(&mut suite);
    guides::add(&mut suite);
    life::add(&mut suite);
    suite.main()
}
