//! From a data directory to a member that can start: bootstrap, join and recovery.

pub(crate) mod check;
pub(crate) mod config;
pub(crate) mod join;
pub(crate) mod new_cluster;
pub(crate) mod recovery;
pub(crate) mod start;
pub(crate) mod start_fault;
