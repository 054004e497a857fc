//! The places that can remember a cluster: each is a [`raft::Witness`].

mod config_map;
mod discovery;
mod file;

pub use self::config_map::ConfigMapWitness;
pub use self::discovery::{DiscoveryWitness, start_uptime};
pub use self::file::FileWitness;
