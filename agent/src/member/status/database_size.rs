//! The database sizes that Status, the metrics and the status page report.
//!
//! etcd's alerts and defragmentation controllers divide the size by the quota, and the size in use by the size. Our
//! quota counts keys and values, while the files also hold their own overhead, which depends on the size of the
//! values and which no defragmentation removes. Both sizes are therefore given in the quota's terms.

use crate::member::handle::Member;

/// The size that etcd reports for an empty database: four pages.
const EMPTY_BYTES: u64 = 16 << 10;

/// The sizes of this member's database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatabaseSize {
    /// `dbSizeInUse`: the bytes that count towards the quota, plus the size of an empty database. As in etcd it is
    /// never zero: JSON would omit the field, and clients expect it.
    pub in_use_bytes: u64,
    /// `dbSize`: exceeds `in_use_bytes` by the share of the file that a defragmentation would release.
    pub total_bytes: u64,
    /// The database's files as of the last commit, without SQLite's write-ahead file.
    pub file_bytes: u64,
}

impl DatabaseSize {
    /// Reads the current sizes, without blocking.
    pub fn of(member: &Member) -> Self {
        let backend = member.node.backend();
        Self::new(member.applied.bytes_in_use(), backend.size_bytes(), backend.reclaimable_bytes())
    }

    fn new(data_bytes: u64, file_bytes: u64, reclaimable_bytes: u64) -> Self {
        let in_use_bytes = EMPTY_BYTES + data_bytes;
        // The live rows can be smaller than the data, through compression or until the next commit. Compacted rows are never scaled up.
        let live_bytes = file_bytes.saturating_sub(reclaimable_bytes).max(in_use_bytes);
        let free_bytes =
            u128::from(reclaimable_bytes) * u128::from(in_use_bytes) / u128::from(live_bytes);
        Self { in_use_bytes, total_bytes: in_use_bytes + free_bytes as u64, file_bytes }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn total_bytes(in_use_mib: u64, file_mib: u64, free_mib: u64) -> u64 {
        let data_bytes = in_use_mib * MIB - EMPTY_BYTES;
        DatabaseSize::new(data_bytes, file_mib * MIB, free_mib * MIB).total_bytes
    }

    #[test]
    fn page_overhead_is_not_reported_as_fragmentation() {
        assert_eq!(total_bytes(100, 190, 0), 100 * MIB);
    }

    #[test]
    fn share_in_use_is_the_share_of_used_pages() {
        assert_eq!(total_bytes(75, 160, 40), 100 * MIB);
        assert_eq!(total_bytes(10, 200, 180), 100 * MIB);
    }

    #[test]
    fn uncommitted_data_does_not_inflate_the_free_pages() {
        assert_eq!(total_bytes(16, 101, 100), 116 * MIB);
        assert_eq!(DatabaseSize::new(0, 0, 0).total_bytes, EMPTY_BYTES);
    }
}
