//! Helpers shared by the charm suites: the unpacked charm, a model with the application `etcd`, clients for its
//! members, and diagnostics for failed tests.

mod application;
mod client;
mod easyrsa;
mod etcdctl;
mod load;
mod provider;
mod suite;
mod tree;

pub use application::{APP, CLOSED, Etcd, without_reminder, wrong_members};
pub use client::Store;
pub use etcdctl::{Etcdctl, SteadyWrites, unpacked, with_files};
pub use load::{Load, WRITE_MAX};
pub use provider::{Generation, Provider};
pub use suite::{Suite, extended_only, is_extended, is_simulated};
pub use tree::tree;
