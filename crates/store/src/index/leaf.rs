//! A run of neighbouring keys with totals over them.

use super::branch::{Node, SetOutcome};
use super::entry::{At, Entry, NewVersion, Replaced};
use super::heads::Heads;
use super::tally::CountChange;
use crate::model::ids::Revision;
use crate::model::record::Record;

/// Most keys in one leaf. An insertion moves half of that on average (4 KB), a count skips that
/// many keys at once.
pub(super) const LEAF_KEYS_MAX: usize = 96;

/// A leaf with fewer keys than this joins a neighbour when both fit into half a leaf.
const LEAF_KEYS_MIN: usize = LEAF_KEYS_MAX / 4;

/// A leaf's memory grows by this many keys at a time: doubling would leave a third of it unused.
const GROWTH_KEYS: usize = 16;

/// Entries in order of key, none twice.
#[derive(Default)]
pub(crate) struct Leaf {
    entries: Vec<Entry>,
    heads: Heads,
    /// Keys whose newest version is a write.
    live: u32,
    /// Total length of the newest records of the live keys.
    live_bytes: u64,
    /// Keys whose newest record is in memory.
    hot: u32,
    /// Rows beyond one live version per key; compaction skips the leaf when 0.
    spare_rows: u32,
    /// Main revision of the last key creation or deletion. `live` is the key count at this and all later revisions.
    /// Overwriting a key does not change it.
    changed: i64,
    /// No live key has a lower create revision. Deletions do not raise this bound. `None` before the first live key.
    oldest: Option<i64>,
}

impl Leaf {
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub fn live(&self) -> u32 {
        self.live
    }

    pub fn hot(&self) -> u32 {
        self.hot
    }

    /// The sum of [`Entry::memory_bytes`]. Visits every entry.
    pub fn entry_bytes(&self) -> u64 {
        self.entries.iter().map(Entry::memory_bytes).sum()
    }

    pub fn spare_rows(&self) -> u32 {
        self.spare_rows
    }

    pub fn changed(&self) -> i64 {
        self.changed
    }

    /// A lower bound for the create revisions of the live keys.
    pub fn oldest(&self) -> i64 {
        self.oldest.unwrap_or(i64::MAX)
    }

    pub fn position(&self, key: &[u8]) -> Result<usize, usize> {
        let candidates = self.heads.candidates(key);
        let before = candidates.start;
        let found = self.entries[candidates].binary_search_by(|entry| entry.key().cmp(key));
        found.map(|at| before + at).map_err(|at| before + at)
    }

    /// Makes a version the newest of `key`; `make` sees the entry as it was.
    pub fn set(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<&Entry>) -> NewVersion,
    ) -> SetOutcome {
        let live = self.live;
        let (position, replaced, right) = match self.position(key) {
            Ok(position) => {
                let new = make(Some(&self.entries[position]));
                (position, self.replace(position, new), None)
            }
            Err(position) => {
                self.insert(position, Entry::new(key, make(None)));
                (position, None, self.split_position(position))
            }
        };
        let main = self.entries[position].revision().main;
        let turn = (self.live != live).then_some(CountChange { main, appeared: self.live > live });
        let right = right.map(|position| Node::Leaf(self.split_off(position)));
        SetOutcome { replaced, turn, right }
    }

    /// Puts the evicted record of a key of this leaf back in memory.
    pub fn cache(&mut self, key: &[u8], record: Record) {
        let position = self.position(key).expect("the caller has found the key");
        self.entries[position].cache(record);
        self.hot += 1;
    }

    fn replace(&mut self, position: usize, new: NewVersion) -> Option<Replaced> {
        self.forget_totals(position);
        let replaced = self.entries[position].replace(new);
        self.add_totals(position);
        replaced
    }

    fn insert(&mut self, position: usize, entry: Entry) {
        if self.entries.len() == self.entries.capacity() {
            // An append suggests ascending keys, which will fill the leaf, so grow faster.
            let keys = self.entries.len();
            let more = if position == keys { GROWTH_KEYS.max(2 * keys) } else { GROWTH_KEYS };
            self.entries.reserve_exact(more.min(LEAF_KEYS_MAX + 1 - keys));
        }
        self.entries.insert(position, entry);
        if !self.heads.insert(position, self.entries[position].key()) {
            self.renew_heads();
        }
        self.add_totals(position);
    }

    fn renew_heads(&mut self) {
        self.heads = Heads::of(self.entries.iter().map(Entry::key));
    }

    /// Splits at the end when the key came in at the end, so that ascending keys leave full leaves
    /// behind; in the middle otherwise.
    fn split_position(&self, inserted: usize) -> Option<usize> {
        let keys = self.entries.len();
        let middle = if inserted + 1 == keys { keys - 1 } else { keys / 2 };
        (keys > LEAF_KEYS_MAX).then_some(middle)
    }

    fn split_off(&mut self, position: usize) -> Self {
        let (live, hot, spare_rows) = (self.live, self.hot, self.spare_rows);
        let mut right = Self { entries: self.entries.split_off(position), ..Self::default() };
        self.entries.shrink_to_fit();
        self.recount();
        right.recount();
        assert_eq!(self.live + right.live, live, "a leaf has miscounted its keys");
        assert_eq!(self.hot + right.hot, hot, "a leaf has miscounted its cached records");
        assert_eq!(self.spare_rows + right.spare_rows, spare_rows, "a leaf has miscounted rows");
        right
    }

    pub fn is_small(&self) -> bool {
        self.entries.len() < LEAF_KEYS_MIN
    }

    /// Whether the right sibling can be merged into this leaf.
    pub fn has_room_for(&self, right: &Self) -> bool {
        let (left, right) = (self.entries.len(), right.entries.len());
        left == 0 || right == 0 || left + right <= LEAF_KEYS_MAX / 2
    }

    /// Takes over the entries of the leaf to the right.
    pub fn absorb(&mut self, right: Self) {
        self.entries.extend(right.entries);
        self.recount();
    }

    fn forget_totals(&mut self, position: usize) {
        let entry = &self.entries[position];
        self.live -= u32::from(entry.is_live());
        self.live_bytes -= entry.live_bytes();
        self.hot -= u32::from(entry.record().is_some());
        self.spare_rows -= entry.spare_rows();
    }

    fn add_totals(&mut self, position: usize) {
        let entry = &self.entries[position];
        self.live += u32::from(entry.is_live());
        self.live_bytes += entry.live_bytes();
        self.hot += u32::from(entry.record().is_some());
        self.spare_rows += entry.spare_rows();
        self.changed = self.changed.max(entry.changed());
        if entry.is_live() {
            self.oldest = Some(self.oldest().min(entry.create()));
        }
    }

    fn recount(&mut self) {
        self.renew_heads();
        (self.live, self.hot, self.spare_rows, self.changed) = (0, 0, 0, 0);
        (self.live_bytes, self.oldest) = (0, None);
        (0..self.entries.len()).for_each(|position| self.add_totals(position));
    }

    /// Counts the keys in `from..to` that existed at revision `main`.
    pub fn count(&self, from: Option<&[u8]>, to: Option<&[u8]>, main: i64) -> u64 {
        let place = |key: &[u8]| self.position(key).unwrap_or_else(|position| position);
        let (first, last) = (from.map_or(0, place), to.map_or(self.entries.len(), place));
        let unchanged = self.changed <= main;
        if unchanged && last - first == self.entries.len() {
            return u64::from(self.live);
        }
        let was_there = |entry: &&Entry| entry.at(main) != At::Absent;
        self.entries[first..last].iter().filter(was_there).count() as u64
    }

    /// Total length of the newest records of the live keys in `from..to`.
    pub fn live_bytes(&self, from: Option<&[u8]>, to: Option<&[u8]>) -> u64 {
        if from.is_none() && to.is_none() {
            return self.live_bytes;
        }
        let place = |key: &[u8]| self.position(key).unwrap_or_else(|position| position);
        let (first, last) = (from.map_or(0, place), to.map_or(self.entries.len(), place));
        self.entries[first..last].iter().map(Entry::live_bytes).sum()
    }

    /// Appends all key creations and deletions that have not been compacted, key by key.
    pub fn turns(&self, turns: &mut Vec<CountChange>) {
        self.entries.iter().for_each(|entry| entry.turns(turns));
    }

    /// Trims from `position` on (see [`Entry::trim`]) until `removed` holds `rows_max` rows.
    /// Returns where to go on, `None` when the leaf is done.
    pub fn trim(
        &mut self,
        mut position: usize,
        main: i64,
        rows_max: usize,
        removed: &mut Vec<Revision>,
    ) -> Option<usize> {
        let keys = self.entries.len();
        let (live, hot) = (self.live, self.hot);
        while position < self.entries.len() && removed.len() < rows_max {
            let budget = rows_max - removed.len();
            if self.entries[position].trim(main, budget, removed) {
                self.entries.remove(position);
            } else if removed.len() < rows_max {
                position += 1;
            }
        }
        if self.entries.len() < keys {
            self.entries.shrink_to(self.entries.len() + GROWTH_KEYS);
        }
        self.recount();
        assert_eq!(self.live, live, "compaction has changed a leaf's count of keys");
        assert_eq!(self.hot, hot, "compaction has changed a leaf's count of cached records");
        (position < self.entries.len()).then_some(position)
    }

    /// Runs CLOCK eviction over the whole leaf. Returns the bytes freed.
    pub fn eviction_pass(&mut self) -> usize {
        let mut freed = 0;
        for entry in &mut self.entries {
            if let Some(bytes) = entry.eviction_pass() {
                freed += bytes;
                self.hot -= 1;
            }
        }
        freed
    }
}
