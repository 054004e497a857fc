//! The ordered in-memory index of all keys. Holds the revision of every version, and caches the newest records within a
//! memory budget.
//!
//! The index is a B+ tree with key counts on every level. A range copies adjacent records. A count, at any revision,
//! descends only along the two ends of its range and visits no key in between.

mod bounds;
mod branch;
mod entry;
mod heads;
mod leaf;
mod tally;

pub(crate) use bounds::Bounds;
use branch::Branch;
pub(crate) use branch::KeyFilter;
use entry::PAST_VERSION_BYTES;
pub(crate) use entry::{At, Entry, NewVersion, Replaced};
use leaf::Leaf;

use crate::model::ids::Revision;
use crate::model::key_range::KeyRange;
use crate::model::record::Record;

/// All keys.
pub(crate) struct Index {
    root: Branch,
    hot_bytes: u64,
    /// The sum of [`Entry::memory_bytes`].
    entry_bytes: u64,
    /// The key at which CLOCK eviction resumes; empty at the start of a sweep.
    hand: Box<[u8]>,
}

/// The key at which incremental trimming resumes.
pub(crate) struct TrimCursor(Box<[u8]>);

impl TrimCursor {
    pub fn start() -> Self {
        Self(Box::default())
    }
}

/// Leaves looked at in one step of trimming, so that a step is short even when nothing is found.
const TRIM_LEAVES_MAX: usize = 512;

/// Maximum leaves visited per eviction call while memory use is only slightly above the limit.
const EVICT_LEAVES_MAX: usize = 256;

impl Index {
    pub fn new() -> Self {
        Self { root: Branch::new(), hot_bytes: 0, entry_bytes: 0, hand: Box::default() }
    }

    /// Keys that exist now.
    pub fn live(&self) -> u64 {
        self.root.live()
    }

    /// Memory held by records, bytes.
    pub fn hot_bytes(&self) -> u64 {
        self.hot_bytes
    }

    /// The estimated memory of the index without its records, bytes.
    pub fn entry_bytes(&self) -> u64 {
        self.entry_bytes
    }

    /// Estimated mean record size in bytes: cached bytes divided by live keys.
    pub fn mean_record_bytes(&self) -> u64 {
        self.hot_bytes.checked_div(self.live()).unwrap_or(0)
    }

    pub fn get(&self, key: &[u8]) -> Option<&Entry> {
        let leaf = self.root.leaf(key);
        leaf.position(key).ok().map(|position| &leaf.entries()[position])
    }

    /// Makes a version the newest of `key`; `make` sees the entry as it was, if there is one.
    /// Returns the live version that was replaced.
    pub fn set(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<&Entry>) -> NewVersion,
    ) -> Option<Replaced> {
        let mut added_bytes = 0;
        let outcome = self.root.set(key, |entry| {
            self.entry_bytes +=
                if entry.is_some() { PAST_VERSION_BYTES } else { Entry::first_version_bytes(key) };
            let new = make(entry);
            added_bytes = if new.is_cached() { new.record.memory_bytes() } else { 0 };
            new
        });
        if let Some(right) = outcome.right {
            self.root.grow(right);
        }
        let replaced_bytes = outcome
            .replaced
            .as_ref()
            .and_then(|replaced| replaced.record.as_ref())
            .map_or(0, |record| record.memory_bytes());
        self.hot_bytes = self.hot_bytes + added_bytes as u64 - replaced_bytes as u64;
        outcome.replaced
    }

    /// The entries of `bounds` in order of key, deleted ones included.
    pub fn entries<'a>(&'a self, bounds: &'a Bounds) -> impl Iterator<Item = &'a Entry> + 'a {
        // An empty range must not look at its start: the end lies before it.
        let leaves = (!bounds.is_empty()).then(|| self.root.leaves_from(&bounds.start));
        leaves.into_iter().flatten().map_while(|leaf| clip(leaf, bounds)).flatten()
    }

    /// The entries of `bounds` whose keys exist now. A long run of deleted keys takes logarithmic time.
    pub fn live_entries<'a>(&'a self, bounds: &'a Bounds) -> impl Iterator<Item = &'a Entry> + 'a {
        self.entries_for(bounds, KeyFilter::LIVE).filter(|entry| entry.is_live())
    }

    /// The entries of `bounds` that pass `filter`, and others that share their leaves.
    pub fn entries_for<'a>(
        &'a self,
        bounds: &'a Bounds,
        filter: KeyFilter,
    ) -> impl Iterator<Item = &'a Entry> + 'a {
        let leaves =
            (!bounds.is_empty()).then(|| self.root.leaves_from(&bounds.start).narrowed_by(filter));
        leaves.into_iter().flatten().map_while(|leaf| clip(leaf, bounds)).flatten()
    }

    /// Counts the keys in `bounds` that existed at revision `main`, which must not have been trimmed yet. Takes
    /// logarithmic time in the number of keys.
    pub fn count(&self, bounds: &Bounds, main: i64) -> u64 {
        if bounds.single {
            let found = self.get(&bounds.start);
            return u64::from(found.is_some_and(|entry| entry.at(main) != At::Absent));
        }
        if bounds.is_empty() {
            return 0;
        }
        self.root.count(Some(&bounds.start), bounds.end.as_deref(), main)
    }

    /// The number of live keys in `range` and the total length of their newest records. Takes logarithmic time.
    pub fn live_totals(&self, range: &KeyRange) -> (u64, u64) {
        let (from, to) = (&range.start[..], range.end.as_deref());
        if to.is_some_and(|to| to <= from) {
            return (0, 0);
        }
        (self.root.count(Some(from), to, i64::MAX), self.root.live_bytes(Some(from), to))
    }

    /// Removes up to `rows_max` rows that compaction at `main` discards, resuming at `cursor`. Returns whether the end
    /// of the index was reached.
    pub fn trim(
        &mut self,
        cursor: &mut TrimCursor,
        main: i64,
        rows_max: usize,
        removed: &mut Vec<Revision>,
    ) -> bool {
        for _ in 0..TRIM_LEAVES_MAX {
            let start = std::mem::take(&mut cursor.0);
            let leaf = self.root.leaf_mut(&start);
            if leaf.spare_rows() > 0 {
                let position = leaf.position(&start).unwrap_or_else(|position| position);
                self.entry_bytes -= leaf.entry_bytes();
                let stopped = leaf.trim(position, main, rows_max, removed);
                self.entry_bytes += leaf.entry_bytes();
                if let Some(stopped) = stopped {
                    cursor.0 = leaf.entries()[stopped].key().into();
                    return false;
                }
            }
            self.root.forget(&start, main);
            let next = self.root.next_leaf(&start).map(Box::from);
            self.root.join_small(&start);
            match next {
                Some(next) => cursor.0 = next,
                None => {
                    self.root.shrink();
                    return true;
                }
            }
            if removed.len() >= rows_max {
                return false;
            }
        }
        false
    }

    /// Evicts records with the CLOCK algorithm until at most `bytes_max` bytes are cached. Slightly above the limit,
    /// visits a bounded number of leaves so that readers do not wait for a full sweep. Further above, makes at most two
    /// full sweeps, which suffices because the first clears every reference bit.
    pub fn evict(&mut self, bytes_max: u64) {
        let slightly = self.hot_bytes <= bytes_max.saturating_add(bytes_max / 8);
        // The remainder of the current sweep, plus two full sweeps.
        let mut turns_left = 3;
        let mut steps_left = if slightly { EVICT_LEAVES_MAX } else { usize::MAX };
        while self.hot_bytes > bytes_max && steps_left > 0 && turns_left > 0 {
            steps_left -= 1;
            let leaf = self.root.leaf_mut(&self.hand);
            if leaf.hot() > 0 {
                self.hot_bytes -= leaf.eviction_pass() as u64;
            }
            match self.root.next_leaf(&self.hand) {
                Some(next) => self.hand = next.into(),
                None => {
                    self.hand = Box::default();
                    turns_left -= 1;
                }
            }
        }
    }

    /// Whether the live version of `key` has this revision, and its record is not in memory.
    pub fn is_evicted(&self, key: &[u8], revision: Revision) -> bool {
        self.get(key)
            .is_some_and(|it| it.is_live() && it.revision() == revision && it.record().is_none())
    }

    /// Puts an evicted record back in memory, unless more than `bytes_max` would then be cached.
    pub fn cache(&mut self, revision: Revision, record: &Record, bytes_max: u64) {
        let (key, hot_bytes) = (record.view().key, self.hot_bytes + record.memory_bytes() as u64);
        if hot_bytes <= bytes_max && self.is_evicted(key, revision) {
            self.root.leaf_mut(key).cache(key, record.clone());
            self.hot_bytes = hot_bytes;
        }
    }

    /// All entries in order of key.
    pub fn all(&self) -> impl Iterator<Item = &Entry> {
        self.root.leaves_from(&[]).flat_map(Leaf::entries)
    }
}

/// The entries of `leaf` within `bounds`; `None` if the leaf is past the end of the range.
fn clip<'a>(leaf: &'a Leaf, bounds: &Bounds) -> Option<&'a [Entry]> {
    let entries = leaf.entries();
    let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Some(&[]) };
    let from = if first.key() >= bounds.start.as_ref() {
        if bounds.ends_before(first.key()) {
            return None;
        }
        0
    } else {
        leaf.position(&bounds.start).unwrap_or_else(|position| position)
    };
    let to = if bounds.ends_before(last.key()) {
        from + entries[from..].partition_point(|entry| !bounds.ends_before(entry.key()))
    } else {
        entries.len()
    };
    Some(&entries[from..to])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::leaf::LEAF_KEYS_MAX;
    use super::*;
    use crate::model::ids::LeaseId;
    use crate::model::record::{Record, RecordView};

    fn put(index: &mut Index, key: &[u8], main: i64) {
        index.set(key, |entry| {
            let version = entry.map_or(0, Entry::version) + 1;
            let create = entry.filter(|entry| entry.is_live()).map_or(main, Entry::create);
            let view = RecordView { key, mod_revision: main, version, ..RecordView::default() };
            let revision = Revision::new(main, 0);
            let record = Record::encode(&view);
            NewVersion { revision, create, version, lease: LeaseId::NONE, record, skipped_bytes: 0 }
        });
    }

    fn delete(index: &mut Index, key: &[u8], main: i64) {
        index.set(key, |_| NewVersion {
            revision: Revision::new(main, 0),
            create: 0,
            version: 0,
            lease: LeaseId::NONE,
            record: Record::tombstone(key, main),
            skipped_bytes: 0,
        });
    }

    fn key(number: u32) -> Vec<u8> {
        format!("{number:08}").into_bytes()
    }

    fn everything() -> Bounds {
        Bounds::new(&bytes::Bytes::from_static(b"\0"), &bytes::Bytes::from_static(b"\0"))
    }

    /// Asserts that the totals match the entries and that the entries are consistent with each other.
    fn assert_sound(index: &Index) {
        index.root.assert_sound();
        let mut before: Option<&[u8]> = None;
        let (mut live, mut hot_bytes) = (0, 0);
        for leaf in index.root.leaves_from(&[]) {
            assert!(leaf.entries().len() <= LEAF_KEYS_MAX);
            for entry in leaf.entries() {
                assert!(before.is_none_or(|before| before < entry.key()));
                before = Some(entry.key());
                hot_bytes += entry.record().map_or(0, |record| record.memory_bytes() as u64);
            }
            let count = |wanted: fn(&&Entry) -> bool| leaf.entries().iter().filter(wanted).count();
            assert_eq!(leaf.live() as usize, count(|entry| entry.is_live()));
            assert_eq!(leaf.hot() as usize, count(|entry| entry.record().is_some()));
            assert_eq!(
                leaf.spare_rows(),
                leaf.entries().iter().map(Entry::spare_rows).sum::<u32>()
            );
            let live_bytes: u64 = leaf.entries().iter().map(Entry::live_bytes).sum();
            assert_eq!(leaf.live_bytes(None, None), live_bytes);
            live += u64::from(leaf.live());
        }
        assert_eq!((index.live(), index.hot_bytes()), (live, hot_bytes));
        assert_eq!(index.entry_bytes(), index.all().map(Entry::memory_bytes).sum::<u64>());
    }

    fn leaves(index: &Index) -> usize {
        index.root.leaves_from(&[]).count()
    }

    #[test]
    fn ascending_keys_leave_full_leaves() {
        let mut index = Index::new();
        (0..10 * LEAF_KEYS_MAX as u32).for_each(|n| put(&mut index, &key(n), 2));
        assert_sound(&index);
        assert_eq!(leaves(&index), 10);
    }

    #[test]
    fn live_entries_are_found_without_visiting_leaves_of_deleted_keys() {
        const KEPT: [u32; 3] = [1_000, 1_001, 15_000];
        let mut index = Index::new();
        (0..20_000).for_each(|n| put(&mut index, &key(n), 2));
        (0..20_000).filter(|n| !KEPT.contains(n)).for_each(|n| delete(&mut index, &key(n), 3));
        assert_eq!(index.root.leaves_from(&[]).narrowed_by(KeyFilter::LIVE).count(), 2);

        for range in [0..20_000, 0..1_000, 1_001..15_000, 1_002..15_001, 15_001..20_000] {
            let bounds = Bounds::new(&key(range.start).into(), &key(range.end).into());
            let found: Vec<_> = index.live_entries(&bounds).map(|it| it.key().to_vec()).collect();
            let expected: Vec<_> =
                KEPT.into_iter().filter(|n| range.contains(n)).map(key).collect();
            assert_eq!(found, expected, "{range:?}");
        }
    }

    #[test]
    fn the_oldest_keys_are_found_without_visiting_younger_ones() {
        let mut index = Index::new();
        (0..20_000).for_each(|n| put(&mut index, &key(n), 2 + i64::from(n)));
        (0..10_000).for_each(|n| delete(&mut index, &key(n), 30_000));
        let all = everything();
        let visited = |main, created_before| -> Vec<_> {
            index.entries_for(&all, KeyFilter { main, created_before }).map(Entry::key).collect()
        };

        let now = visited(30_000, 10_004);
        assert!(now.len() <= 2 * LEAF_KEYS_MAX, "{} keys visited", now.len());
        assert!(now.contains(&&key(10_000)[..]) && now.contains(&&key(10_001)[..]));
        assert!(visited(29_999, 3).contains(&&key(0)[..]), "a key that was deleted later");
    }

    #[test]
    fn leaves_emptied_by_trimming_are_merged() {
        let mut index = Index::new();
        (0..10_000).for_each(|n| put(&mut index, &key(n), 2));
        (0..10_000).filter(|n| n % 200 != 0).for_each(|n| delete(&mut index, &key(n), 3));
        let (mut cursor, mut removed) = (TrimCursor::start(), Vec::new());
        while !index.trim(&mut cursor, 4, removed.len() + 100, &mut removed) {
            assert_sound(&index);
        }
        assert_sound(&index);
        assert_eq!((index.live(), index.all().count()), (50, 50));
        assert!(leaves(&index) <= 3, "{} leaves for 50 keys", leaves(&index));
        assert_eq!(removed.len(), 2 * 9_950);
    }

    #[test]
    fn recently_read_records_stay_in_memory_and_others_are_evicted() {
        let mut index = Index::new();
        (0..10_000).for_each(|n| put(&mut index, &key(n), 2));
        let all = index.hot_bytes();
        let wanted: Vec<_> = (0..10_000).step_by(10).map(key).collect();
        for key in &wanted {
            assert!(index.get(key).is_some_and(|entry| entry.read().is_some()));
        }
        index.evict(all / 5);
        assert_sound(&index);
        assert!(index.hot_bytes() <= all / 5);
        let kept = wanted.iter().filter(|key| index.get(key).unwrap().record().is_some()).count();
        assert_eq!(kept, wanted.len());
        index.evict(0);
        assert_eq!(index.hot_bytes(), 0);
    }

    #[test]
    fn eviction_work_is_bounded_when_slightly_over_budget() {
        let mut index = Index::new();
        let keys = (2 * EVICT_LEAVES_MAX * LEAF_KEYS_MAX) as u32;
        (0..keys).for_each(|n| put(&mut index, &key(n), 2));
        index.all().for_each(|entry| assert!(entry.read().is_some()));
        let all = index.hot_bytes();
        index.evict(all - 1);
        assert_eq!(index.hot_bytes(), all, "the first pass only clears the read flags");
        index.evict(all - 1);
        index.evict(all - 1);
        assert!(index.hot_bytes() < all);
    }

    /// As `Index::count`, by looking at every key.
    fn count_naively(index: &Index, bounds: &Bounds, main: i64) -> u64 {
        index.entries(bounds).filter(|entry| entry.at(main) != At::Absent).count() as u64
    }

    fn between(from: u32, to: u32) -> Bounds {
        Bounds::new(&key(from).into(), &key(to).into())
    }

    #[test]
    fn a_count_looks_at_few_keys_whatever_the_revision() {
        const KEYS: u32 = 40_000;
        let scattered = |n: u32| key(n.wrapping_mul(7_919) % KEYS);
        let mut index = Index::new();
        (0..KEYS).for_each(|n| put(&mut index, &scattered(n), 2 + i64::from(n)));
        (0..KEYS).step_by(3).for_each(|n| delete(&mut index, &scattered(n), 50_000 + i64::from(n)));
        (0..KEYS).step_by(6).for_each(|n| put(&mut index, &scattered(n), 100_000 + i64::from(n)));
        assert_sound(&index);
        for main in [2, 900, 20_000, 41_000, 50_001, 70_000, 99_999, 110_000, 140_000, i64::MAX] {
            for bounds in [between(0, KEYS), between(1, KEYS - 1), between(17_777, 34_567)] {
                let expected = count_naively(&index, &bounds, main);
                let before = entry::LOOKS.get();
                assert_eq!(index.count(&bounds, main), expected);
                let looks = entry::LOOKS.get() - before;
                assert!(looks <= 2 * 64 * LEAF_KEYS_MAX, "{looks} keys looked at for {main}");
            }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 6, ..ProptestConfig::default() })]

        #[test]
        fn totals_stay_correct_under_any_operations(
            steps in proptest::collection::vec((0..2_000u32, 0..8u8), 500..4_000),
        ) {
            let mut index = Index::new();
            let mut cursor = TrimCursor::start();
            let mut removed = Vec::new();
            for (main, (number, what)) in (2..).zip(steps) {
                match what {
                    0 => delete(&mut index, &key(number), main),
                    1 if index.trim(&mut cursor, main - 500, removed.len() + 3, &mut removed) => {
                        cursor = TrimCursor::start();
                    }
                    2 => index.evict(u64::from(number) * 40),
                    _ => put(&mut index, &key(number), main),
                }
            }
            assert_sound(&index);
            prop_assert_eq!(index.count(&everything(), i64::MAX), index.live());
        }

        #[test]
        fn counts_are_exact_at_every_revision_that_is_kept(
            steps in proptest::collection::vec((0..30_000u32, 0..400u32, 0..8u8), 100..300),
            at in proptest::collection::vec((0..30_000u32, 0..30_000u32, any::<u16>()), 20),
        ) {
            let (mut index, mut removed) = (Index::new(), Vec::new());
            let (mut main, mut trimmed) = (2, 0);
            for (number, length, what) in steps {
                for number in number..number + length {
                    // Some revisions have one key, some have many.
                    main += i64::from(number % 5 == 0);
                    match what {
                        0..=2 => delete(&mut index, &key(number), main),
                        _ => put(&mut index, &key(number.reverse_bits() >> 17), main),
                    }
                }
                if what == 7 && length > 300 {
                    trimmed = main - (main - trimmed) / 2;
                    let mut cursor = TrimCursor::start();
                    while !index.trim(&mut cursor, trimmed, removed.len() + 1_000, &mut removed) {}
                }
            }
            assert_sound(&index);
            for (from, to, part) in at {
                let main = trimmed + (main - trimmed) * i64::from(part) / i64::from(u16::MAX);
                for bounds in [between(from, to), between(to, from), everything()] {
                    let expected = count_naively(&index, &bounds, main);
                    prop_assert_eq!(index.count(&bounds, main), expected);
                }
            }
        }
    }
}
