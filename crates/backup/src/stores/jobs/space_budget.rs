//! The rules for how much of a disk backups may take (docs/reference/backup.md). No I/O.
//!
//! Stored backups leave the *reserve* free. Temporary files may use the reserve down to the *floor*, because a full
//! backup must exist before the chain that it replaces can be deleted.

use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::Timeline;
use crate::stores::location::disk::{Disk, Headroom};

/// For the raft log and the growth of the database: a quarter of the disk, up to this size.
const GROWTH_BYTES_MAX: u64 = 1 << 30;
const GROWTH_DIVISOR: u64 = 4;

/// A disk that has other uses keeps this fraction free. A kubelet evicts pods when 15% of its node's disk is left.
const SHARED_DIVISOR: u64 = 5;

/// Deleting or stopping backups that take less than this fraction of the reserve would not help the member.
const NEGLIGIBLE_DIVISOR: u64 = 100;

/// A disk and the backups on it.
#[derive(Clone, Copy, Debug)]
pub struct SpaceBudget {
    pub disk: Disk,
    pub headroom: Headroom,
    /// The member's data in use; 0 until it has responded.
    pub database_bytes: u64,
    pub usage: StoreUsage,
}

/// The sizes of the backups in a store. All fields but the first two describe the cluster's current timeline.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoreUsage {
    pub store_bytes: u64,
    /// The newest chains of the other timelines, which are never deleted.
    pub pinned_bytes: u64,
    pub timeline_bytes: u64,
    pub newest_chain_bytes: u64,
    pub newest_full_bytes: u64,
    pub chains: usize,
    /// The timeline's first backup has been deleted.
    pub has_lost_chains: bool,
}

/// What a new backup means for the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addition {
    /// The store has no restorable backup of the cluster.
    First,
    /// A full backup, after which the timeline's other chains may be deleted.
    Replacement,
    /// It only takes space.
    Growth,
}

impl StoreUsage {
    pub fn of(catalog: &Catalog, line: Option<Timeline>) -> Self {
        let store_bytes = catalog.entries.iter().map(|entry| entry.bytes).sum();
        let Some(full) = line.and_then(|line| catalog.newest_full(line)) else {
            return Self { store_bytes, ..Self::default() };
        };
        let timelines = catalog.entries.chunk_by(|one, next| one.line == next.line);
        let others = timelines.map(|entries| entries[0].line).filter(|line| *line != full.line);
        Self {
            store_bytes,
            pinned_bytes: others.map(|line| newest_chain_bytes(catalog, line)).sum(),
            timeline_bytes: catalog.of(full.line).map(|entry| entry.bytes).sum(),
            newest_chain_bytes: newest_chain_bytes(catalog, full.line),
            newest_full_bytes: full.bytes,
            chains: catalog.chain_count(full.line),
            has_lost_chains: catalog.of(full.line).next().is_some_and(|oldest| oldest.sequence > 1),
        }
    }
}

impl SpaceBudget {
    /// The free space that stored backups leave.
    pub fn reserve_bytes(&self) -> u64 {
        if let Headroom::Bytes(bytes) = self.headroom {
            return bytes;
        }
        // A member that receives a snapshot has a second database file. A disk with little besides backups has no first.
        let other_files_bytes = self.disk.total_bytes.saturating_sub(self.capacity_bytes());
        let second_database_bytes = other_files_bytes.min(self.database_bytes / 2 * 3);
        let for_member = self.growth_bytes() + second_database_bytes;
        let for_others = other_files_bytes.min(self.disk.total_bytes / SHARED_DIVISOR);
        for_member.max(for_others).max(self.next_full_bytes())
    }

    /// The part of the reserve that does not depend on the database.
    pub fn growth_bytes(&self) -> u64 {
        GROWTH_BYTES_MAX.min(self.disk.total_bytes / GROWTH_DIVISOR)
    }

    /// The space that would be free without any backups.
    pub fn capacity_bytes(&self) -> u64 {
        self.disk.free_bytes.saturating_add(self.usage.store_bytes)
    }

    /// The size of the old backups that should be deleted now.
    pub fn excess_bytes(&self) -> u64 {
        if self.is_negligible() {
            return 0;
        }
        self.reserve_bytes().saturating_sub(self.disk.free_bytes)
    }

    /// The budget once a backup of `bytes` is stored.
    pub fn after_adding(mut self, bytes: u64) -> Self {
        self.disk.free_bytes = self.disk.free_bytes.saturating_sub(bytes);
        self.usage.store_bytes += bytes;
        self
    }

    /// The free space that must be left right after a backup of `bytes` is stored.
    pub fn required_free_bytes(&self, addition: Addition, bytes: u64) -> u64 {
        let (floor, after) = (self.headroom.floor_bytes(self.disk), self.after_adding(bytes));
        if addition == Addition::First || after.is_negligible() {
            return floor;
        }
        if addition == Addition::Growth {
            return after.reserve_bytes();
        }
        let replaced_bytes = self.usage.timeline_bytes;
        if replaced_bytes >= bytes {
            return floor;
        }
        floor.max(after.reserve_bytes().saturating_sub(replaced_bytes))
    }

    /// Whether to start a chain ahead of schedule. Only whole chains can be deleted, and never the newest, so that one
    /// gets at most half of the space.
    pub fn is_chain_too_large(&self) -> bool {
        let usage = self.usage;
        let incremental_bytes = usage.newest_chain_bytes - usage.newest_full_bytes;
        // Another full backup would cost more than it frees.
        if incremental_bytes <= usage.newest_full_bytes || self.is_negligible() {
            return false;
        }
        if !self.has_space_for_full() {
            return false;
        }
        usage.newest_chain_bytes >= self.allowed_bytes() / 2
    }

    /// Whether the timeline has fewer than `keep` chains left, and `keep` chains of their size would not fit.
    pub fn is_too_small_for(&self, keep: usize) -> bool {
        let usage = self.usage;
        if !usage.has_lost_chains || usage.chains >= keep || self.is_negligible() {
            return false;
        }
        let chain_bytes = usage.timeline_bytes / usage.chains.max(1) as u64;
        chain_bytes.saturating_mul(keep as u64) > self.allowed_bytes()
    }

    /// Whether a snapshot can be downloaded now.
    pub fn has_space_for_full(&self) -> bool {
        self.disk.free_bytes >= self.next_full_bytes()
    }

    /// The most that the current timeline may take.
    fn allowed_bytes(&self) -> u64 {
        self.capacity_bytes()
            .saturating_sub(self.usage.pinned_bytes)
            .saturating_sub(self.reserve_bytes())
    }

    /// The free space in which a snapshot can be downloaded.
    fn next_full_bytes(&self) -> u64 {
        self.headroom.floor_bytes(self.disk) + self.database_bytes
    }

    fn is_negligible(&self) -> bool {
        self.usage.store_bytes < self.reserve_bytes() / NEGLIGIBLE_DIVISOR
    }
}

fn newest_chain_bytes(catalog: &Catalog, line: Timeline) -> u64 {
    let full = catalog.newest_full(line);
    catalog.of(line).filter(|entry| Some(*entry) >= full).map(|entry| entry.bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// A disk of 12,000 MiB and a database of 1,000 MiB, with one chain whose full backup has up to 500 MiB.
    fn budget(free_mib: u64, chain_mib: u64) -> SpaceBudget {
        let bytes = chain_mib * MIB;
        let usage = StoreUsage {
            store_bytes: bytes,
            pinned_bytes: 0,
            timeline_bytes: bytes,
            newest_chain_bytes: bytes,
            newest_full_bytes: bytes.min(500 * MIB),
            chains: 1,
            has_lost_chains: true,
        };
        let disk = Disk { total_bytes: 12_000 * MIB, free_bytes: free_mib * MIB };
        SpaceBudget { disk, headroom: Headroom::Automatic, database_bytes: 1000 * MIB, usage }
    }

    #[test]
    fn reserve_covers_a_second_database_only_where_a_member_can_be() {
        assert_eq!(budget(2000, 6000).excess_bytes(), 524 * MIB);
        assert_eq!(budget(2000, 10_000).reserve_bytes(), 1256 * MIB);
        assert_eq!(SpaceBudget { headroom: Headroom::NONE, ..budget(0, 9000) }.excess_bytes(), 0);
        assert_eq!(budget(0, 20).excess_bytes(), 0, "deleting 20 MiB would not help");
    }

    #[test]
    fn a_disk_with_other_uses_keeps_a_fifth_free() {
        let reserve_mib = |free_mib: u64| {
            let disk = Disk { total_bytes: 100_000 * MIB, free_bytes: free_mib * MIB };
            SpaceBudget { disk, ..budget(0, 10_000) }.reserve_bytes() / MIB
        };
        assert_eq!([40_000, 88_000].map(reserve_mib), [20_000, 2524]);
    }

    #[test]
    fn only_a_first_backup_or_one_that_frees_space_may_use_the_reserve() {
        let required =
            |addition, mib: u64| budget(2000, 600).required_free_bytes(addition, mib * MIB) / MIB;
        assert_eq!(required(Addition::Growth, 1), 2524);
        assert_eq!(required(Addition::First, 700), 256);
        assert_eq!(required(Addition::Replacement, 600), 256);
        assert_eq!(required(Addition::Replacement, 700), 1924);
    }

    #[test]
    fn chain_ends_at_half_of_the_space_if_a_full_backup_fits_and_helps() {
        assert!(!budget(6000, 3000).is_chain_too_large());
        assert!(budget(5000, 3000).is_chain_too_large());
        assert!(!budget(1000, 5000).is_chain_too_large());
        assert!(!budget(2000, 900).is_chain_too_large());
    }

    #[test]
    fn retention_counts_as_shortened_until_the_missing_chains_fit() {
        assert!(budget(8000, 1000).is_too_small_for(7));
        assert!(!budget(9000, 1000).is_too_small_for(7));
        assert!(!budget(0, 1000).is_too_small_for(1));
    }
}
