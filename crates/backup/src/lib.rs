//! Backups: files of etcd's own format, written from the state of a member and made into the data directory
//! of one.
//!
//! The snapshot call writes them, `quorate snapshot` and the start on a directory of etcd read them. It must
//! never write into a place that holds anything, leave a directory that looks complete and is not, or take
//! a file whose sum is wrong without being told to. The buckets are listed in docs/formats/backup.md, what
//! is read of etcd's data directory in DESIGN.md beside this crate.
//!
//! - [`write()`]: the state of a member as a file
//! - [`BackupFile`]: what is in a file
//! - [`Restore`]: a file into a data directory; [`Status`]: what is to be told of one
//! - [`Change`], [`Trailer`]: the file of an incremental backup; [`PointInTime`]: how far a restore follows them
//! - [`EtcdDir`]: the data directory of an etcd that was stopped, into one of ours
//! - [`offline`]: hashes, buckets and defragmentation while no member runs
//! - [`command`]: what there is to type

pub mod command;
mod database_copy;
mod error;
mod etcd_dir;
mod fill;
mod founders;
mod increment;
pub mod offline;
mod read;
mod records;
mod restore;
mod room;
mod source;
mod status;
mod write;

pub use error::RestoreError;
pub use etcd_dir::{EtcdDir, ImportError, Imported};
pub use founders::{Founder, Founders, FoundersError};
pub use increment::{AuthState, Change, Trailer};
pub use read::{AuthStanding, BackupFile, ReadError, Row, Rows};
pub use restore::{Restore, Restored};
pub use room::bytes_free;
pub use source::{PointInTime, UNKNOWN_LEASE_TTL_S};
pub use status::{Format, Status};
pub use write::{WriteError, storage_version, write};
