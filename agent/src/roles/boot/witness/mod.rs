//! Implementations of [`raft::Witness`]: external, non-voting records that a cluster has been bootstrapped.

mod config_map;
mod discovery;
mod file;

pub use self::config_map::ConfigMapWitness;
pub use self::discovery::{DiscoveryWitness, start_uptime};
pub use self::file::FileWitness;
