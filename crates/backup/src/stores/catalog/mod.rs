//! The listing of a backup store: its backups in order, their chains, and which have expired.
//!
//! This layer does no I/O, so its decisions are tested on plain values.

pub(crate) mod encoding;
pub(crate) mod entry;
pub(crate) mod head;
pub(crate) mod listing;
pub(crate) mod manifest;
pub(crate) mod provenance;
pub(crate) mod samples;
pub(crate) mod selection;
pub(crate) mod time;
pub(crate) mod timelines;
pub(crate) mod v2_mark;

use std::collections::{BTreeMap, HashMap, HashSet};

use self::encoding::Encoding;
use self::entry::{Entry, Timeline};
use crate::stores::error::Error;

/// The objects that the listing found for one backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Objects {
    /// A backup without a manifest is unfinished.
    pub has_manifest: bool,
    /// The size of the data object, if it exists.
    pub data_bytes: Option<u64>,
}

/// The backups of a store.
pub struct Catalog {
    /// The finished backups, oldest first: by timeline number and revision, never by the clock.
    pub entries: Vec<Entry>,
    listed: BTreeMap<Entry, Objects>,
    /// Maps a backup's ID to the ID of its full backup, if the whole chain exists with the right sizes.
    roots: HashMap<u64, u64>,
}

impl Catalog {
    /// Builds the catalog from a store's listing.
    pub fn new(listed: BTreeMap<Entry, Objects>) -> Self {
        let (mut entries, mut roots) = (Vec::new(), HashMap::new());
        for (entry, objects) in listed.iter().filter(|(_, objects)| objects.has_manifest) {
            let root = entry.parent.map_or(Some(entry.id), |parent| roots.get(&parent).copied());
            if let Some(root) = root
                && objects.data_bytes == Some(entry.bytes)
            {
                roots.insert(entry.id, root);
            }
            entries.push(*entry);
        }
        Self { entries, listed, roots }
    }

    /// The backups of a timeline, oldest first.
    pub fn of(&self, line: Timeline) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.line == line)
    }

    /// The backups of a timeline that no other backup continues, newest first.
    pub fn chain_ends(&self, line: Timeline) -> Vec<&Entry> {
        let parents: HashSet<u64> = self.of(line).filter_map(|entry| entry.parent).collect();
        self.of(line).rev().filter(|entry| !parents.contains(&entry.id)).collect()
    }

    /// Data without a manifest: still being written, or left by a crash.
    pub fn unfinished(&self) -> impl Iterator<Item = &Entry> {
        self.listed.iter().filter(|(_, objects)| !objects.has_manifest).map(|(entry, _)| entry)
    }

    /// The newest backup of a cluster, even if its chain is damaged.
    pub fn newest_of(&self, cluster: u64) -> Option<&Entry> {
        self.entries.iter().rfind(|entry| entry.line.cluster == cluster)
    }

    /// The encoding of the newest backup that has its data.
    pub fn encoding(&self) -> Option<Encoding> {
        let has_data = |entry: &&Entry| self.listed[entry].data_bytes.is_some();
        self.entries.iter().rfind(has_data).map(|entry| entry.encoding)
    }

    /// The number for a new timeline.
    pub fn next_timeline(&self) -> u64 {
        self.entries.iter().map(|entry| entry.line.number).max().unwrap_or(0).saturating_add(1)
    }

    /// The full backup that `entry` builds on; `None` if part of the chain is missing or truncated.
    pub fn root(&self, entry: &Entry) -> Option<&Entry> {
        let id = self.roots.get(&entry.id)?;
        self.entries.iter().find(|entry| entry.id == *id)
    }

    /// The newest full backup of a timeline that has its data. Retention never deletes its chain.
    pub fn newest_full(&self, line: Timeline) -> Option<&Entry> {
        self.of(line).rfind(|entry| entry.is_full() && self.roots.contains_key(&entry.id))
    }

    /// The number of timelines from which something can be restored.
    pub fn timelines_with_a_full_backup(&self) -> usize {
        let lines = self.entries.chunk_by(|one, next| one.line == next.line);
        lines.filter(|line| line.iter().any(|entry| self.roots.contains_key(&entry.id))).count()
    }

    /// Whether `entry` is in the chain of its timeline's newest full backup.
    pub fn is_in_newest_chain(&self, entry: &Entry) -> bool {
        let root = self.roots.get(&entry.id);
        root.is_some() && root == self.newest_full(entry.line).map(|full| &full.id)
    }

    /// Whether this listing and `other` show `entry` alike. If not, another process is writing or deleting its chain.
    pub fn agrees_with(&self, other: &Self, entry: &Entry) -> bool {
        let state = |it: &Self| (it.listed.get(entry).copied(), it.roots.get(&entry.id).copied());
        state(self) == state(other)
    }

    /// The full backup that `entry` builds on, even if the chain is incomplete. `None` if a backup of the chain has no
    /// object left, as after retention.
    fn chain_start<'a>(&'a self, mut entry: &'a Entry) -> Option<&'a Entry> {
        let line = entry.line;
        let mut older = self.listed.keys().rev().filter(|it| it.line == line);
        while let Some(id) = entry.parent {
            entry = older.find(|it| it.id == id)?;
        }
        Some(entry)
    }

    /// Whether retention can explain a gap in the chain of `entry`: it has deleted that chain, or may be deleting it.
    pub fn may_have_expired(&self, entry: &Entry) -> bool {
        self.chain_start(entry).is_none_or(|start| Some(start) < self.newest_full(entry.line))
    }

    /// Whether `entry` was written while retention deleted its chain, and a kept chain has taken its place.
    pub fn is_leftover(&self, entry: &Entry) -> bool {
        let whole = || self.of(entry.line).filter(|it| self.roots.contains_key(&it.id));
        if self.chain_start(entry).is_some() {
            return false;
        }
        let Some(oldest) = whole().next() else { return false };
        let covers = |it: &Entry| it > entry && self.roots[&it.id] == oldest.id;
        entry.sequence <= oldest.sequence || whole().any(covers)
    }

    /// The backups that a restore of `last` reads, the full backup first.
    pub fn chain(&self, last: &Entry) -> Result<Vec<Entry>, Error> {
        let (mut chain, mut older) = (vec![*last], self.of(last.line).rev());
        while let Some(id) = chain.last().and_then(|entry| entry.parent) {
            let missing = || Error::Damaged { id, reason: "it is missing".to_owned() };
            chain.push(*older.find(|entry| entry.id == id).ok_or_else(missing)?);
        }
        chain.reverse();
        Ok(chain)
    }

    /// The backups to delete so that a timeline keeps `keep` full backups, children before their parents, including old
    /// unfinished backups. The newest backup's chain is always kept.
    ///
    /// Up to `keep` of the full backups with an ID in `unscheduled` are kept besides. Compactions can force one every
    /// minute, and those must not displace the backups of a week.
    pub fn expired(&self, line: Timeline, keep: usize, unscheduled: &HashSet<u64>) -> Vec<Entry> {
        if keep == 0 {
            return Vec::new();
        }
        let (mut kept_fulls, mut kept_unscheduled) = (Vec::new(), Vec::new());
        for full in self.fulls(line).rev() {
            if kept_fulls.len() == keep {
                break;
            }
            if !unscheduled.contains(&full.id) {
                kept_fulls.push(full);
            } else if kept_unscheduled.len() < keep {
                kept_unscheduled.push(full);
            }
        }
        kept_fulls.append(&mut kept_unscheduled);
        if kept_fulls.len() < keep {
            return Vec::new();
        }
        self.all_except(line, kept_fulls)
    }

    /// The backups to delete so that a timeline keeps the chains of `kept_fulls`, as in [`Self::expired`].
    pub fn all_except<'a>(&'a self, line: Timeline, mut kept_fulls: Vec<&'a Entry>) -> Vec<Entry> {
        // A concurrent writer may have added the newest backup to an older chain.
        kept_fulls.extend(self.root_of_newest(line));

        let newest_first = self.listed.keys().rev().filter(|entry| entry.line == line);
        newest_first.filter(|entry| self.is_expired(entry, &kept_fulls)).copied().collect()
    }

    /// The number of a timeline's full backups that have their data.
    pub fn chain_count(&self, line: Timeline) -> usize {
        self.fulls(line).count()
    }

    /// A timeline's full backups that have their data, oldest first.
    pub fn fulls(&self, line: Timeline) -> impl DoubleEndedIterator<Item = &Entry> {
        self.of(line).filter(|entry| entry.is_full() && self.is_whole(entry))
    }

    /// The full backup that a restore of the timeline's newest state reads.
    pub fn root_of_newest(&self, line: Timeline) -> Option<&Entry> {
        self.of(line).rev().find_map(|entry| self.root(entry))
    }

    fn is_expired(&self, entry: &Entry, kept_fulls: &[&Entry]) -> bool {
        let objects = self.listed[entry];
        // Data of another size and without a manifest is not ours: `unzstd` and `age` name their output so.
        if !objects.has_manifest && objects.data_bytes != Some(entry.bytes) {
            return false;
        }
        if let Some(root) = self.roots.get(&entry.id) {
            let is_in_kept_chain = kept_fulls.iter().any(|full| full.id == *root);
            return !is_in_kept_chain;
        }
        // An unfinished or damaged backup stays until it is older than every kept chain.
        kept_fulls.iter().all(|full| entry.sequence < full.sequence && entry < *full)
    }

    /// Whether `entry` and all its ancestors exist with the right sizes.
    fn is_whole(&self, entry: &Entry) -> bool {
        self.roots.contains_key(&entry.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: Timeline = Timeline { number: 1, cluster: 7 };

    /// A test backup whose time is one hour earlier for each higher ID, as if the clock ran backwards.
    fn entry(id: u64, parent: Option<u64>) -> Entry {
        let time_ms = 1_800_000_000_123 - id as i64 * 3_600_000;
        Entry {
            line: LINE,
            revision: id as i64 / 2,
            sequence: id,
            time_ms,
            bytes: 9,
            parent,
            id,
            encoding: Encoding::Zstd,
        }
    }

    fn catalog(entries: &[Entry]) -> Catalog {
        let objects = Objects { has_manifest: true, data_bytes: Some(9) };
        Catalog::new(entries.iter().map(|entry| (*entry, objects)).collect())
    }

    fn ids(entries: &[Entry]) -> Vec<u64> {
        entries.iter().map(|entry| entry.id).collect()
    }

    #[test]
    fn backups_stay_ordered_when_the_clock_goes_back() {
        let restored =
            Entry { line: Timeline { number: 2, ..LINE }, revision: 1, ..entry(21, None) };
        let all = catalog(&[restored, entry(20, None), entry(3, Some(2)), entry(2, None)]).entries;
        assert_eq!(ids(&all), [2, 3, 20, 21]);
        assert!(all.iter().map(Entry::data_name).is_sorted());
        assert!(all.iter().all(|entry| Entry::parse(&entry.data_name()) == Some(*entry)));
        assert_eq!(Entry::parse(&restored.data_name().replace(".db", ".copy")), None);
    }

    #[test]
    fn retention_removes_whole_chains_and_never_the_newest() {
        let mut all = vec![entry(1, None), entry(2, Some(1)), entry(3, None), entry(4, Some(2))];
        assert!(catalog(&all).expired(LINE, 1, &HashSet::new()).is_empty());
        all.push(entry(5, Some(3)));
        assert_eq!(ids(&catalog(&all).expired(LINE, 1, &HashSet::new())), [4, 2, 1]);
        assert!(
            [0, 2]
                .iter()
                .all(|keep| catalog(&all).expired(LINE, *keep, &HashSet::new()).is_empty())
        );
        assert_eq!(ids(&catalog(&all).chain(&all[3]).unwrap()), [1, 2, 4]);
    }

    #[test]
    fn unscheduled_chains_do_not_displace_regular_ones() {
        let all = catalog(&Vec::from_iter((1..=8).map(|id| entry(id, None))));
        let unscheduled = HashSet::from([2, 5, 6, 7, 8]);
        assert_eq!(ids(&all.expired(LINE, 2, &unscheduled)), [6, 5, 2, 1]);
        assert_eq!(ids(&all.expired(LINE, 4, &unscheduled)), [2]);
    }

    #[test]
    fn timelines_are_ordered_by_number_whatever_their_clocks() {
        let later = Entry { line: Timeline { number: 2, cluster: 3 }, ..entry(9, None) };
        assert_eq!(ids(&catalog(&[later, entry(2, None)]).entries), [2, 9]);
    }

    #[test]
    fn a_backup_that_lost_its_parent_is_harmless_only_if_a_chain_covers_it() {
        let (full, orphan) = (entry(4, None), entry(6, Some(3)));
        assert!(!catalog(&[full, orphan]).is_leftover(&orphan));
        assert!(catalog(&[full, orphan, entry(7, Some(4))]).is_leftover(&orphan));
        assert!(!catalog(&[full, orphan, entry(8, None)]).is_leftover(&orphan));
    }

    /// Retention deletes children before parents, and a manifest before its data. It has not listed `late`.
    #[test]
    fn retention_explains_a_gap_at_each_step_but_only_in_an_older_chain() {
        let (old, parent, full) = (entry(1, None), entry(2, Some(1)), entry(3, None));
        let (late, next) = (entry(4, Some(2)), entry(5, Some(3)));
        let data_only = Objects { has_manifest: false, data_bytes: Some(9) };
        let mut listed = catalog(&[old, parent, full, late]).listed;
        for expired in [parent, old] {
            listed.insert(expired, data_only);
            assert!(Catalog::new(listed.clone()).may_have_expired(&late));
            listed.remove(&expired);
            assert!(Catalog::new(listed.clone()).may_have_expired(&late));
        }
        let mut listed = catalog(&[old, full, next]).listed;
        listed.insert(full, data_only);
        assert!(!Catalog::new(listed).may_have_expired(&next), "an older full backup is intact");
        let cut = Entry { bytes: 10, ..next };
        assert!(!catalog(&[old, full, cut]).may_have_expired(&cut));
    }

    #[test]
    fn incomplete_backups_and_other_timelines_do_not_expire_a_chain() {
        let other = Timeline { number: 2, ..LINE };
        let cut = Entry { bytes: 10, ..entry(2, None) };
        let all = catalog(&[entry(1, None), cut, Entry { line: other, ..entry(3, None) }]);
        assert!(
            all.expired(LINE, 1, &HashSet::new()).is_empty()
                && all.expired(other, 1, &HashSet::new()).is_empty()
        );
    }
}
