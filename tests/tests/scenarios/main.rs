//! The failures that a cluster of `quorate boot` must survive, as the numbered list of
//! docs/scenarios.md.
//!
//! Each case runs in namespaces of its own and gets a [`kubelet::Kubelet`]. A client writes through
//! every member while the case runs, and its history is checked when the case returns.

#![allow(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod boot;
mod hosts;
mod kubelet;
mod list;
mod maintenance;
mod manifests;
mod platform;

use std::process::ExitCode;

fn main() -> ExitCode {
    kubelet::become_container_if_asked();
    let mut list = list::List::default();
    hosts::register(&mut list);
    boot::register(&mut list);
    maintenance::register(&mut list);
    platform::register(&mut list);
    manifests::register(&mut list);
    list.main()
}
