//! Connections to a cluster, with the timeouts, credentials and error texts of etcdctl.

pub mod metrics;
pub mod session;
pub mod session_lease;
pub mod target;
pub mod v2;
pub mod watcher;
