//! The failures that a cluster of `quorate boot` must survive, as the numbered list of
//! docs/design/scenarios.md.
//!
//! Each case runs in namespaces of its own and gets a [`kubelet::Kubelet`]. A client writes through
//! every member while the case runs, and its history is checked when the case returns.

mod boot;
mod hosts;
mod kubelet;
mod list;
mod maintenance;
mod manifests;
mod platform;

use quorate_tests::Suite;

pub use kubelet::become_container_if_asked;

pub fn add(suite: &mut Suite) {
    let mut list = list::List::default();
    hosts::register(&mut list);
    boot::register(&mut list);
    maintenance::register(&mut list);
    platform::register(&mut list);
    manifests::register(&mut list);
    list.add_to(suite);
}
