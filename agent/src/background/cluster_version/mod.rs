//! The cluster version, and downgrades by one minor version at a time.
//!
//! A release is identified by the etcd version that it is compatible with. The cluster version is the
//! lowest among the members, and no member proposes a command that this version could not apply. A
//! downgrade first lowers the cluster version, so that members of the older release can join and replace
//! the newer ones. It ends when all members run the older release.
//!
//! - [`decide`]: computes the next step
//! - [`monitor`]: runs that step on the leader
//! - [`crate::services::maintenance`]: the Downgrade RPC

mod decide;
mod monitor;

pub use monitor::run as run_monitor;
