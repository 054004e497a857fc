//! The Debian package in an empty root: installed, started, stopped, removed, and what stays. Also the
//! documentation's guides, run as printed.

mod beside_etcd;
mod by_hand;
mod charm;
mod from_etcd;
mod guides;
mod hosts;
mod incidents;
mod lab;
mod life;
mod sites;
mod system;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    beside_etcd::add(suite);
    by_hand::add(suite);
    charm::add(suite);
    from_etcd::add(suite);
    guides::add(suite);
    hosts::add(suite);
    incidents::add(suite);
    life::add(suite);
    sites::add(suite);
}
