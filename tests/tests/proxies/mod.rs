//! The proxies in front of real members, including members that stop and restart.

mod calls;
mod flags;
mod gateway;
mod http;
pub mod identity;
mod limits;
mod namespace;
mod proxy;
mod refusals;
mod users;
mod watches;

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    gateway::add(suite);
    calls::add(suite);
    watches::add(suite);
    namespace::add(suite);
    http::add(suite);
    identity::add(suite);
    flags::add(suite);
    refusals::add(suite);
    users::add(suite);
    limits::add(suite);
}
