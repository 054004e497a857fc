//! Certificates, unix sockets and what clients may do to a listener, with real processes.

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

use quorate_tests::Suite;

pub fn add(suite: &mut Suite) {
    etcdctl::add(suite);
    garbage::add(suite);
    early_responses::add(suite);
    pings::add(suite);
    rotation::add(suite);
    sockets::add(suite);
    switch::add(suite);
}
