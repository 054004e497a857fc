//! Reading the log: for replication, for applying, and at start.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use futures::{Stream, stream};
use host::memory::Buffer;
use openraft::storage::RaftLogReader;
use openraft::{EntryPayload, OptionalSend};
use parking_lot::Mutex;
use storage::{Log, LogRecord};

use super::recent::RecentEntries;
use crate::model::codec::{decode_payload, log_id};
use crate::model::types::{Entry, TypeConfig, Vote};

/// Maximum size of one replication request. openraft limits only the number of entries, and 300 entries of 1.5 MiB
/// would make a request of 450 MiB.
const REPLICATION_BYTES_MAX: u64 = 1 << 20;

/// The largest command that openraft gets to hold before it is applied. It reads up to 1,024 entries ahead.
const PREFETCHED_ENTRY_BYTES_MAX: usize = 4 << 10;

/// The term of a placeholder for an entry that has not been read. No log position has it.
const UNREAD: u64 = u64::MAX;

/// A handle for reading; clones share everything.
#[derive(Clone)]
pub(crate) struct LogReader {
    pub(super) log: Log,
    pub(super) recent: Arc<Mutex<RecentEntries>>,
    pub(super) vote: Arc<Mutex<Option<Vote>>>,
}

impl LogReader {
    /// The vote on disk. It changes before this member grants a vote, its own included.
    pub(crate) fn saved_vote(&self) -> Option<Vote> {
        *self.vote.lock()
    }

    fn read(&self, from: u64, to: u64, bytes_max: u64) -> io::Result<Vec<Entry>> {
        let near = usize::try_from(bytes_max).unwrap_or(usize::MAX);
        if let Some(entries) = self.recent.lock().get(from, to, near) {
            return Ok(entries);
        }
        let records = self.log.read(from, to, bytes_max).map_err(io::Error::other)?;
        records.into_iter().map(decode).collect()
    }

    /// Reads a prefix of the entries `from..to`. Fails if `from` was purged.
    fn read_without_gap(&self, from: u64, to: u64) -> io::Result<Vec<Entry>> {
        let entries = self.read(from, to, read_bytes_max())?;
        match entries.first() {
            Some(first) if first.log_id.index == from => Ok(entries),
            _ => Err(io::Error::other(format!("entry {from} was purged before it was applied"))),
        }
    }

    fn end_of_log(&self) -> u64 {
        self.log.state().1.map_or(0, |last| last.index + 1)
    }

    fn read_all(&self, from: u64, to: u64) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        let mut next = from;
        while next < to {
            let step = self.read(next, to, read_bytes_max())?;
            let Some(last) = step.last() else { break };
            next = last.log_id.index + 1;
            entries.extend(step);
        }
        Ok(entries)
    }
}

/// Replaces the placeholders among consecutive entries from [`LogReader::entries_stream`].
pub(crate) struct EntryLoader<'a> {
    reader: &'a LogReader,
    /// How many entries are still to come.
    remaining: u64,
    read_ahead: VecDeque<Entry>,
}

impl<'a> EntryLoader<'a> {
    pub(crate) fn new(reader: &'a LogReader, count: usize) -> Self {
        Self { reader, remaining: count as u64, read_ahead: VecDeque::new() }
    }

    /// # Errors
    /// If the entry was purged after it was queued. That stops the member: skipping it would make the state diverge.
    pub(crate) fn load(&mut self, entry: Entry) -> io::Result<Entry> {
        if self.read_ahead.is_empty() && entry.log_id.leader_id.term == UNREAD {
            let index = entry.log_id.index;
            self.read_ahead =
                self.reader.read_without_gap(index, index + self.remaining.max(1))?.into();
        }
        self.remaining = self.remaining.saturating_sub(1);
        if self.remaining == 0 {
            self.reader.recent.lock().mark_applied(entry.log_id.index);
        }
        Ok(self.read_ahead.pop_front().unwrap_or(entry))
    }
}

/// Maximum bytes read from the segment log in one step of a longer read.
fn read_bytes_max() -> u64 {
    host::limit("log read bytes", Buffer::LogBatch.bytes() as u64 / 2, 256..=16_384)
}

/// Decodes a log record into a raft entry.
pub(crate) fn decode(record: LogRecord) -> io::Result<Entry> {
    let payload = decode_payload(record.kind, record.payload).map_err(io::Error::other)?;
    Ok(Entry { log_id: log_id(record.position.term, record.position.index), payload })
}

/// `from..to` of a range; an open end is the end of the log.
fn bounds(range: &impl RangeBounds<u64>, end_of_log: u64) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(index) => *index,
        Bound::Excluded(index) => index + 1,
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(index) => index + 1,
        Bound::Excluded(index) => *index,
        Bound::Unbounded => end_of_log,
    };
    (from, to)
}

impl RaftLogReader<TypeConfig> for LogReader {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> Result<Vec<Entry>, io::Error>
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (from, to) = bounds(&range, self.end_of_log());
        self.read_all(from, to)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        let bytes_max = host::limit("append bytes", REPLICATION_BYTES_MAX, 1024..=32_768);
        let entries = self.read(start, end, bytes_max)?;
        // A cancelled replication may still read entries that are being purged. Never return entries after a gap:
        // openraft would send the entry before the gap as their predecessor. After an empty result it sends a
        // heartbeat and retries.
        let follows = entries.first().is_some_and(|first| first.log_id.index == start);
        Ok(if follows { entries } else { Vec::new() })
    }

    /// The entries to apply. openraft collects them all in memory, so only small, cached entries are real. The others are
    /// placeholders, which [`EntryLoader`] replaces in bounded steps.
    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let end_of_log = self.end_of_log();
        let (from, to) = bounds(&range, end_of_log);
        let to = to.min(end_of_log);
        let recent = self.recent.lock();
        let mut cached = recent.get(from, to, usize::MAX).unwrap_or_default();
        let is_large = |entry: &Entry| match &entry.payload {
            EntryPayload::Normal(command) => command.encoded().len() > PREFETCHED_ENTRY_BYTES_MAX,
            _ => false,
        };
        cached.truncate(cached.iter().position(is_large).unwrap_or(cached.len()));
        let placeholder =
            |index| Entry { log_id: log_id(UNREAD, index), payload: EntryPayload::Blank };
        // openraft builds the response to a membership change from the entry that it gets here.
        let rest = (from + cached.len() as u64..to)
            .map(|index| recent.membership(index).unwrap_or_else(|| placeholder(index)));
        cached.extend(rest);
        stream::iter(cached.into_iter().map(Ok))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(*self.vote.lock())
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::PutRequest;
    use futures::TryStreamExt;
    use openraft::storage::{IOFlushed, RaftLogStorage};
    use storage::LogOptions;
    use store::{Command, CommandId, MemberId, Op};
    use tempfile::TempDir;

    use super::*;
    use crate::log::LogStore;
    use crate::log::snapshot_trigger::SnapshotTrigger;
    use crate::model::codec::Wire;
    use crate::model::types::{Membership, Peer};

    /// A log of the entries 0 to 9, of which those up to 4 were purged.
    async fn purged() -> (TempDir, LogReader) {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (log, state) = Log::open(LogOptions::new(directory.path())).expect("a fresh log");
        let trigger = Arc::new(SnapshotTrigger::new(u64::MAX, 0));
        let mut store = LogStore::new(log, &state, trigger).expect("no vote yet");
        let entries =
            (0..10).map(|index| Entry { log_id: log_id(1, index), payload: EntryPayload::Blank });
        store.append(entries, IOFlushed::noop()).await.expect("room");
        store.purge(log_id(1, 4)).await.expect("a mark");
        let reader = store.get_log_reader().await;
        (directory, reader)
    }

    fn indexes(entries: &[Entry]) -> Vec<u64> {
        entries.iter().map(|entry| entry.log_id.index).collect()
    }

    /// openraft would send the entries after a hole with the one before it as their predecessor,
    /// and a follower would take them for the next ones.
    #[tokio::test]
    async fn replication_gets_nothing_rather_than_entries_after_a_hole() {
        let (_directory, mut reader) = purged().await;
        let across = reader.limited_get_log_entries(3, 8).await.expect("a readable log");
        assert_eq!(indexes(&across), [0; 0]);
        let behind = reader.limited_get_log_entries(5, 8).await.expect("a readable log");
        assert_eq!(indexes(&behind), [5, 6, 7]);
    }

    /// Silently skipping the entries would make this member's state diverge.
    #[tokio::test]
    async fn applying_fails_rather_than_skip_purged_entries() {
        let (_directory, mut reader) = purged().await;
        let across: Vec<_> = reader.entries_stream(3..8).await.try_collect().await.expect("listed");
        assert!(EntryLoader::new(&reader, across.len()).load(across[0].clone()).is_err());
        let behind: Vec<_> = reader.entries_stream(5..8).await.try_collect().await.expect("listed");
        assert_eq!(indexes(&behind), [5, 6, 7]);
    }

    #[tokio::test]
    async fn membership_behind_a_placeholder_is_real() {
        let (_directory, mut reader) = purged().await;
        let nodes = std::collections::BTreeMap::from([(1, Peer::default())]);
        let membership = Membership::new(vec![[1].into()], nodes).expect("the voter has a node");
        let blank = |index| Entry { log_id: log_id(1, index), payload: EntryPayload::Blank };
        let mut recent = RecentEntries::default();
        recent.push(Entry { log_id: log_id(1, 6), payload: EntryPayload::Membership(membership) });
        // The gap empties the cache.
        recent.push(blank(9));
        *reader.recent.lock() = recent;
        let held: Vec<_> = reader.entries_stream(5..8).await.try_collect().await.expect("listed");
        let terms = held.iter().map(|entry| entry.log_id.leader_id.term);
        assert_eq!(Vec::from_iter(terms), [UNREAD, 1, UNREAD]);
        assert!(matches!(held[1].payload, EntryPayload::Membership(_)));
    }

    #[tokio::test]
    async fn large_entries_are_read_in_bounded_steps_as_they_are_applied() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (log, state) = Log::open(LogOptions::new(directory.path())).expect("a fresh log");
        let trigger = Arc::new(SnapshotTrigger::new(u64::MAX, 0));
        let mut store = LogStore::new(log, &state, trigger).expect("no vote yet");
        let put = |index| {
            let put = PutRequest { value: vec![7; 500 << 10].into(), ..PutRequest::default() };
            let command =
                Command::new(CommandId { member: MemberId(1), sequence: index }, Op::Put(put));
            Entry { log_id: log_id(1, index), payload: EntryPayload::Normal(command) }
        };
        store.append((0..40).map(put), IOFlushed::noop()).await.expect("room");
        let mut reader = store.get_log_reader().await;
        for range in [0..25, 39..40] {
            let held: Vec<_> =
                reader.entries_stream(range.clone()).await.try_collect().await.expect("listed");
            assert_eq!(indexes(&held), Vec::from_iter(range));
            assert!(held.iter().all(|entry| matches!(entry.payload, EntryPayload::Blank)));
            let mut loader = EntryLoader::new(&reader, held.len());
            for placeholder in held {
                let expected = put(placeholder.log_id.index);
                assert_eq!(
                    loader.load(placeholder).expect("readable").to_bytes(),
                    expected.to_bytes()
                );
                assert!(loader.read_ahead.len() as u64 * (500 << 10) <= read_bytes_max());
            }
            assert!(loader.read_ahead.is_empty(), "entries beyond the range were read");
        }
    }
}
