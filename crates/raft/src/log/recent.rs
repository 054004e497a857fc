//! The newest entries, decoded.
//!
//! Applying and replicating read back what was appended a moment ago. Handing out the same command
//! again saves decoding it a second time on the leader.

use std::collections::{BTreeMap, VecDeque};

use host::memory::Buffer;
use openraft::EntryPayload;

use crate::model::codec::encode_payload;
use crate::model::types::Entry;

/// Payload bytes above which applied entries are evicted. They are then read from the segment log.
const RECENT_BYTES_MAX: usize = 1 << 20;

/// Unapplied entries stay until the cache's memory is this many times [`RECENT_BYTES_MAX`], or
/// [`Buffer::UnappliedEntries`]. An entry that is evicted earlier is read from disk and checksummed again for each
/// follower, and once more to be applied.
const UNAPPLIED_FACTOR_MAX: usize = 16;

/// A contiguous run of entries that ends with the last one of the log.
#[derive(Default)]
pub(super) struct RecentEntries {
    entries: VecDeque<Entry>,
    bytes: usize,
    /// Memory of the decoded commands, which for a transaction can be many times its payload.
    memory_bytes: usize,
    /// The index of the last entry that the state machine has taken.
    applied: Option<u64>,
    /// Membership entries by index. They stay until they leave the log.
    memberships: BTreeMap<u64, Entry>,
}

impl RecentEntries {
    /// Adds the entry after the last one; one that does not follow starts a new run.
    pub(super) fn push(&mut self, entry: Entry) {
        if self.entries.back().is_some_and(|last| last.log_id.index + 1 != entry.log_id.index) {
            self.clear();
        }
        if matches!(entry.payload, EntryPayload::Membership(_)) {
            self.memberships.insert(entry.log_id.index, entry.clone());
        }
        self.bytes += payload_bytes(&entry);
        self.memory_bytes += memory_bytes(&entry);
        self.entries.push_back(entry);
        self.evict();
    }

    /// Records that the state machine has taken the entries up to and including `index`, which may now be evicted.
    pub(super) fn mark_applied(&mut self, index: u64) {
        self.applied = Some(index);
        self.evict();
    }

    /// The entries `from..to`, as many as `bytes_max` allows but at least one; `None` when the
    /// first is not here.
    pub(super) fn get(&self, from: u64, to: u64, bytes_max: usize) -> Option<Vec<Entry>> {
        let first = self.entries.front()?.log_id.index;
        let skip = usize::try_from(from.checked_sub(first)?).ok()?;
        if skip >= self.entries.len() || from >= to {
            return None;
        }
        assert_eq!(self.entries[skip].log_id.index, from, "the cached log entries have a gap");
        let wanted = usize::try_from(to - from).ok()?;
        let mut taken = 0;
        let mut found = Vec::with_capacity(wanted.min(self.entries.len() - skip));
        for entry in self.entries.iter().skip(skip).take(wanted) {
            taken += payload_bytes(entry);
            if taken > bytes_max && !found.is_empty() {
                break;
            }
            found.push(entry.clone());
        }
        Some(found)
    }

    /// The entry at `index`, if it is a membership that this process has appended.
    pub(super) fn membership(&self, index: u64) -> Option<Entry> {
        self.memberships.get(&index).cloned()
    }

    /// Forgets the entries after `last`.
    pub(super) fn truncate_after(&mut self, last: Option<u64>) {
        self.memberships.retain(|index, _| Some(*index) <= last);
        while self.entries.back().is_some_and(|entry| Some(entry.log_id.index) > last) {
            let entry = self.entries.pop_back().expect("just seen");
            self.memory_bytes -= memory_bytes(&entry);
            self.bytes -= payload_bytes(&entry);
        }
    }

    /// Forgets the entries up to and including `upto`.
    pub(super) fn purge(&mut self, upto: u64) {
        self.memberships.retain(|index, _| *index > upto);
        while self.entries.front().is_some_and(|entry| entry.log_id.index <= upto) {
            self.pop_front();
        }
    }

    fn evict(&mut self) {
        let bytes_max = host::limit("entry cache bytes", RECENT_BYTES_MAX, 64..=16_384);
        let unapplied_max = Buffer::UnappliedEntries.bytes().min(UNAPPLIED_FACTOR_MAX * bytes_max);
        while self.bytes > bytes_max && self.entries.len() > 1 {
            let is_applied = Some(self.entries[0].log_id.index) <= self.applied;
            if !is_applied && self.memory_bytes <= unapplied_max {
                break;
            }
            self.pop_front();
        }
    }

    fn pop_front(&mut self) {
        if let Some(entry) = self.entries.pop_front() {
            self.memory_bytes -= memory_bytes(&entry);
            self.bytes -= payload_bytes(&entry);
        }
    }

    fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
        self.memory_bytes = 0;
    }
}

fn payload_bytes(entry: &Entry) -> usize {
    match &entry.payload {
        openraft::EntryPayload::Normal(command) => command.encoded().len(),
        payload => encode_payload(payload).1.len(),
    }
}

fn memory_bytes(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(command) => command.memory_bytes(),
        _ => payload_bytes(entry),
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::PutRequest;
    use openraft::EntryPayload;
    use store::{Command, CommandId, MemberId, Op};

    use super::*;
    use crate::model::codec::log_id;

    fn recent(range: std::ops::Range<u64>) -> RecentEntries {
        let mut recent = RecentEntries::default();
        range.for_each(|index| {
            recent.push(Entry { log_id: log_id(1, index), payload: EntryPayload::Blank });
        });
        recent
    }

    fn indexes(recent: &RecentEntries, from: u64, to: u64) -> Option<Vec<u64>> {
        recent
            .get(from, to, usize::MAX)
            .map(|entries| entries.iter().map(|entry| entry.log_id.index).collect())
    }

    #[test]
    fn returns_only_contiguous_cached_entries() {
        let mut recent = recent(5..10);
        assert_eq!(indexes(&recent, 4, 6), None);
        assert_eq!(indexes(&recent, 6, 8), Some(vec![6, 7]));
        assert_eq!(indexes(&recent, 8, 20), Some(vec![8, 9]));
        assert_eq!(indexes(&recent, 10, 11), None);
        recent.truncate_after(Some(7));
        assert_eq!(indexes(&recent, 6, 20), Some(vec![6, 7]));
        recent.purge(6);
        assert_eq!(indexes(&recent, 6, 20), None);
        assert_eq!(indexes(&recent, 7, 20), Some(vec![7]));
    }

    #[test]
    fn non_contiguous_entry_resets_the_cache() {
        let mut recent = recent(5..10);
        recent.push(Entry { log_id: log_id(1, 20), payload: EntryPayload::Blank });
        assert_eq!(indexes(&recent, 9, 21), None);
        assert_eq!(indexes(&recent, 20, 21), Some(vec![20]));
    }

    #[test]
    fn large_entries_stay_until_they_are_applied_or_exceed_the_memory_limit() {
        let put = PutRequest { value: vec![7; RECENT_BYTES_MAX].into(), ..PutRequest::default() };
        let command = Command::new(CommandId { member: MemberId(1), sequence: 1 }, Op::Put(put));
        let mut recent = RecentEntries::default();
        for index in 0..20 {
            let payload = EntryPayload::Normal(command.clone());
            recent.push(Entry { log_id: log_id(1, index), payload });
        }
        assert_eq!(recent.entries.len(), UNAPPLIED_FACTOR_MAX - 1);
        recent.mark_applied(16);
        assert_eq!(indexes(&recent, 16, 20), None);
        assert_eq!(indexes(&recent, 17, 20), Some(vec![17, 18, 19]));
        recent.truncate_after(Some(18));
        recent.mark_applied(18);
        assert_eq!(recent.memory_bytes, command.memory_bytes());
    }
}
