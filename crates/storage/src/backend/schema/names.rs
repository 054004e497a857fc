//! The names and numbers that are stored in the tables.

use store::RowKind;

use crate::backend::error::damaged;

/// The lowest `user_version`. A start converts every format below [`FORMAT_CURRENT`].
pub(super) const FORMAT_OLDEST: i64 = 1;
/// The `user_version` that this release writes, and the first whose history is in files.
pub(crate) const FORMAT_CURRENT: i64 = 5;

/// The kinds of rows in a snapshot, and in the older formats.
const KIND_PUT: i64 = 1;
const KIND_DELETE: i64 = 2;

/// Names in `meta`.
pub(crate) const META_POSITION: &str = "position";
pub(crate) const META_MEMBERSHIP: &str = "membership";
pub(crate) const META_COMPACTED: &str = "compacted_revision";
pub(crate) const META_CURRENT: &str = "current_revision";
pub(crate) const META_CLUSTER_VERSION: &str = "cluster_version";
pub(crate) const META_DOWNGRADE: &str = "downgrade_target";
pub(crate) const META_AUTH_ENABLED: &str = "auth_enabled";
pub(crate) const META_AUTH_REVISION: &str = "auth_revision";
/// See [`super::lease_checkpoints`].
pub(crate) const META_LEASE_CLOCK: &str = "lease_clock";
/// See [`super::digest`].
pub(super) const META_DIGESTS: &str = "digests";
/// See [`super::catalogue`].
pub(super) const META_CATALOGUE: &str = "catalogue_sequence";
/// Only in older formats.
pub(super) const META_PACKED: &str = "packed_revision";

pub(crate) fn kind_number(kind: RowKind) -> i64 {
    match kind {
        RowKind::Put => KIND_PUT,
        RowKind::Delete => KIND_DELETE,
    }
}

pub(crate) fn row_kind(kind: i64) -> rusqlite::Result<RowKind> {
    match kind {
        KIND_PUT => Ok(RowKind::Put),
        KIND_DELETE => Ok(RowKind::Delete),
        _ => Err(damaged(2, "unknown row kind")),
    }
}
