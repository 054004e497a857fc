//! The names and numbers that are stored in the tables.

use store::RowKind;

use crate::backend::error::damaged;

/// `user_version` of a database that is not compressed, and has neither v2 keys nor limits.
pub(super) const FORMAT_VERSION: i64 = 1;
/// `user_version` once the database has held v2 keys.
pub(super) const FORMAT_WITH_V2: i64 = 2;
/// `user_version` once the database has held the table of limits.
pub(super) const FORMAT_WITH_LIMITS: i64 = 3;
/// `user_version` of a database whose long records may be compressed. The newest format that this release reads.
pub(crate) const FORMAT_COMPRESSED: i64 = 4;

/// Values of `rev.kind`.
pub(crate) const KIND_PUT: i64 = 1;
pub(crate) const KIND_DELETE: i64 = 2;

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
pub(super) const META_LEASE_CLOCK: &str = "lease_clock";
/// See [`super::digest`].
pub(super) const META_DIGESTS: &str = "digests";
/// Rows after this main revision may be of an earlier release; absent when none is.
pub(super) const META_PACKED: &str = "packed_revision";

pub(super) fn kind_number(kind: RowKind) -> i64 {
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
