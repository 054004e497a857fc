//! Reads the data directory of a stopped etcd, shut down cleanly or not, as a source for a restore or an import.
//!
//! - [`mod@log`], [`segment`], [`messages`]: read etcd's WAL, which may have entries that its database lacks
//! - [`data`], [`membership`], [`v2_store`]: rebuild the members and the v2 keys from the raft snapshot and the WAL
//! - [`restored`]: recognizes the directories of etcd's `snapshot restore`, the only ones that may have other members
//! - [`v2`], [`v2_check`]: detect v2 keys, for `check v2store`
//! - [`commands`], [`mod@replay`]: apply the pending WAL entries with Quorate's store

mod commands;
mod data;
mod error;
pub mod fuzzing;
mod lock;
mod log;
mod membership;
mod messages;
mod replay;
pub(crate) mod restored;
mod segment;
#[cfg(test)]
mod tests;
mod v2;
pub(crate) mod v2_check;
mod v2_store;

pub(crate) use data::EtcdData;
pub use error::EtcdDirError;
pub(crate) use lock::{lock, lock_shared};
