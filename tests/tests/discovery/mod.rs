//! Bootstrap through a discovery service, with Quorate and etcd both as the service and as members.

mod keys;
mod service;
mod tokens;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    tokens::add(suite);
    keys::add(suite);
}
