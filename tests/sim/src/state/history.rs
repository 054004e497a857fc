//! The one history of a cluster ID, as the first member to reach each index has shown it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use raft::Node;
use store::HashKv;

use super::applied_entries::AppliedEntries;
use super::fingerprint::Fingerprint;
use super::freshness::Progress;
use super::leadership::leads_steadily;
use super::synced_log::SyncedLog;
use crate::setup::quorum;

#[derive(Default)]
pub struct ClusterHistory {
    /// By applied index. An index within a batch is missing.
    states: BTreeMap<u64, State>,
    /// By compaction revision and hashed revision, each with its source.
    key_hashes: BTreeMap<(i64, i64), (u32, String)>,
    /// By member ID: the highest index that its synced log has had.
    synced_max: BTreeMap<u64, u64>,
    pub applied: AppliedEntries,
}

struct State {
    source: String,
    fingerprint: Fingerprint,
    /// The term is 0 until a member that has applied the entry has also synced it.
    progress: Progress,
}

impl ClusterHistory {
    /// Compares the state that `source` has at `progress.index` with the first one that was seen there.
    pub fn compare_state(
        &mut self,
        source: &str,
        progress: Progress,
        fingerprint: Fingerprint,
    ) -> Result<(), String> {
        let first = match self.states.entry(progress.index) {
            Entry::Occupied(first) => first.into_mut(),
            Entry::Vacant(place) => {
                place.insert(State { source: source.to_owned(), fingerprint, progress });
                return Ok(());
            }
        };
        first.progress.term = first.progress.term.max(progress.term);
        let Some(part) = first.fingerprint.difference(&fingerprint) else { return Ok(()) };
        self.applied.note_conflict(progress.index);
        Err(format!(
            "at index {}, {source} and {} differ in their {part}",
            progress.index, first.source
        ))
    }

    pub fn compare_keys(&mut self, source: &str, keys: HashKv) -> Result<(), String> {
        let revision = keys.hash_revision;
        let first = self.key_hashes.entry((keys.compact_revision, revision));
        let (hash, first_source) = first.or_insert_with(|| (keys.hash, source.to_owned()));
        if *hash != keys.hash {
            return Err(format!(
                "at revision {revision}, {source} and {first_source} have different keys"
            ));
        }
        Ok(())
    }

    /// The next member to reach each index shows the history anew.
    pub fn forget_states(&mut self) {
        self.states.clear();
        self.key_hashes.clear();
    }

    /// The highest index that any member has applied.
    pub fn newest(&self) -> Option<Progress> {
        self.states.values().next_back().map(|state| state.progress)
    }

    pub fn note_synced(&mut self, member: u64, index: u64) {
        let highest = self.synced_max.entry(member).or_default();
        *highest = index.max(*highest);
    }

    /// Checks that a quorum has synced the entry that `node` has just applied.
    pub fn check_quorum(&self, applied: Progress, node: &Node) -> Result<(), String> {
        let (index, voters) = (applied.index, node.voters());
        let holders = self.synced_max.values().filter(|synced| **synced >= index).count();
        if holders >= quorum(voters) {
            return Ok(());
        }
        // While the membership changes, the entry may have been committed with one voter less.
        if holders < quorum(voters.saturating_sub(1)) || leads_steadily(node, applied.term) {
            return Err(format!(
                "entry {index} is applied, and only {holders} of {voters} voters have synced it"
            ));
        }
        Ok(())
    }

    /// The newest committed entry that `log` holds or has purged.
    pub fn newest_in(&self, log: &SyncedLog) -> Option<Progress> {
        let is_held = |entry: &Progress| {
            log.is_purged(entry.index) || log.term_at(entry.index) == Some(entry.term)
        };
        let candidates = self.states.range(..=log.summary.last?.index);
        candidates.map(|(_, state)| state.progress).rfind(is_held)
    }
}
