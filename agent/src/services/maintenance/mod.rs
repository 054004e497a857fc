//! The Maintenance service: member status and operator actions.

mod alarm;
mod defragment;
mod details;
mod downgrade;
mod hash;
mod hash_kv;
mod move_leader;
mod snapshot;
mod status;
mod v2_backup;

pub use alarm::{alarm, disarm};
pub use defragment::{defragment, shrink_database};
pub use downgrade::respond as downgrade;
pub use hash::hash;
pub use hash_kv::hash_kv;
pub use move_leader::move_leader;
pub use snapshot::{SnapshotFileError, snapshot, snapshot_file};
pub use status::status;
pub(super) use v2_backup::v2_root;
