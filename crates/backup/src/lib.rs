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

pub mod command;
mod database_copy;
mod disk_space;
mod error;
mod etcd_dir;
mod fill;
mod increment;
mod initial_members;
mod key_history;
pub mod offline;
mod owner;
mod plan;
#[cfg(feature = "stores")]
pub mod progress;
mod read;
mod records;
mod restore;
mod source;
mod status;
#[cfg(feature = "stores")]
pub mod stores;
mod v2;
mod write;

pub use disk_space::bytes_free;
pub use error::RestoreError;
#[doc(hidden)]
pub use etcd_dir::fuzzing;
pub use etcd_dir::{EtcdDir, ImportError, Imported};
pub use increment::{AuthState, Change, Trailer};
pub use initial_members::{InitialCluster, InitialClusterError, InitialMember};
pub use key_history::KeyHistory;
pub use owner::Owner;
pub use read::{AuthSummary, BackupFile, ReadError, Row, Rows};
pub use restore::{Restore, Restored};
pub use source::{PointInTime, UNKNOWN_LEASE_TTL_S};
pub use status::print::size;
pub use status::{Format, Status};
pub use v2::{V2Changes, V2Gap, V2Node, V2Scope, V2Summary, position_of as v2_position_of};
pub use write::{WriteError, outline, storage_version, stream, write, write_for};
