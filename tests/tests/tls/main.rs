//! Certificates, unix sockets and what clients may do to a listener, with real processes.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod early_responses;
mod etcdctl;
mod frames;
mod garbage;
mod pings;
mod rotation;
mod secure;
mod site;
mod sockets;
mod switch;
mod writers;

use std::process::ExitCode;

use quorate_tests::Suite;

fn main() -> ExitCode {
    let mut suite = Suite::new();
    etcdctl::add(&mut suite);
    garbage::add(&mut suite);
    early_responses::add(&mut suite);
    pings::add(&mut suite);
    rotation::add(&mut suite);
    sockets::add(&mut suite);
    switch::add(&mut suite);
    suite.main()
}
