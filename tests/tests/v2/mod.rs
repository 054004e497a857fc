//! The v2 API: responses compared with real etcd, and behaviour in a cluster.

mod ask;
mod cluster;
mod compare;
mod rows;
mod tool;
mod users;
mod waiters;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    compare::add(suite);
    cluster::add(suite);
    tool::add(suite);
    users::add(suite);
    waiters::add(suite);
}
