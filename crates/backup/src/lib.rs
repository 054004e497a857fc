//! Backup and restore: writes a member's state as a file in etcd's snapshot format, and builds a data directory from
//! such a file.
//!
//! The Snapshot RPC writes backups. `quorate snapshot` and the import of an etcd data directory read them. This crate
//! must never write into a non-empty location, leave an incomplete directory that looks complete, or accept a wrong
//! checksum unless told to. docs/design/formats/backup.md lists the buckets; this crate's DESIGN.md describes what is read
//! from etcd's data directory.
//!
//! - [`write()`]: writes a member's state to a file
//! - [`BackupFile`]: reads a backup
//! - [`Restore`]: builds a data directory from a backup; [`Status`]: summarizes a backup
//! - [`Change`], [`Trailer`]: the incremental backup format; [`PointInTime`]: the revision to restore to
//! - [`KeyHistory`]: reads the keys at a point in time
//! - [`EtcdDir`]: imports the data directory of a stopped etcd
//! - [`V2Changes`]: v2 keys and users in snapshots and incremental backups
//! - [`Owner`]: lets root write into another user's directory as that user
//! - [`offline`]: hashes, buckets and defragmentation while no member runs
//! - [`command`]: the command-line interface
//! - `stores` (a cargo feature, off in the member): backups in a directory or bucket, their schedule and retention
//!
//! Layers, lowest first: `support`, `format`, `etcd_dir`, `restore`, `stores`, `command`. Each imports only from those
//! before it.

pub mod command;
mod etcd_dir;
mod format;
mod restore;
#[cfg(feature = "stores")]
pub mod stores;
mod support;

pub use command::print::Format;
pub use etcd_dir::EtcdDirError;
#[doc(hidden)]
pub use etcd_dir::fuzzing;
pub use format::free_space::bytes_free;
pub use format::increment::{AuthState, Change, Trailer};
pub use format::key_history::KeyHistory;
pub use format::read::{AuthSummary, BackupFile, ReadError, Row, Rows};
pub use format::source::{PointInTime, UNKNOWN_LEASE_TTL_S};
pub use format::status::Status;
pub use format::v2::{V2Changes, V2Gap, V2Node, V2Scope, V2Summary, position_of as v2_position_of};
pub use format::write::{WriteError, outline, storage_version, stream, write, write_for};
pub use restore::error::RestoreError;
pub use restore::import::{EtcdDir, ImportError, Imported};
pub use restore::initial_members::{InitialCluster, InitialClusterError, InitialMember};
pub use restore::offline;
pub use restore::{Restore, Restored};
pub use support::owner::Owner;
#[cfg(feature = "stores")]
pub use support::progress;
pub use support::size::size;
