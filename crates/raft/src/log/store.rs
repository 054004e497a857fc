//! Writing the log.

use std::io;
use std::sync::Arc;

use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend};
use parking_lot::Mutex;
use storage::{Done, Log, LogPosition, LogRecord};
use store::Command;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::history::LogHistory;
use super::reader::LogReader;
use super::write_progress::{VoteWrite, WriteProgress};
use crate::log::snapshot_trigger::SnapshotTrigger;
use crate::model::codec::{Wire, encode_payload, log_id};
use crate::model::types::{Entry, LogId, TypeConfig, Vote};

/// The raft log of this member.
///
/// openraft calls it from its single core task and awaits most calls there, so writes are handed to the log thread.
/// The caller waits only for a vote, a truncation and a purge of the whole log.
pub(crate) struct LogStore {
    reader: LogReader,
    /// The command that replaces the blank first entry of a term, given that term's leader.
    first_command: Box<dyn Fn(u64) -> Option<Command> + Send + Sync>,
    committed: Option<LogId>,
    snapshot_trigger: Arc<SnapshotTrigger>,
    write_progress: Arc<WriteProgress>,
    /// Shared with the fork detector.
    history: Arc<Mutex<LogHistory>>,
}

impl LogStore {
    /// Wraps an open log, restoring the vote and the commit position from `state`.
    ///
    /// # Errors
    /// If the stored vote cannot be decoded.
    pub(crate) fn new(
        log: Log,
        state: &storage::LogState,
        snapshot_trigger: Arc<SnapshotTrigger>,
    ) -> io::Result<Self> {
        let vote = state
            .vote
            .clone()
            .map(|mut bytes| Vote::parse(&mut bytes))
            .transpose()
            .map_err(io::Error::other)?;
        let committed = state.committed.map(from_position);
        let reader = LogReader { log, recent: Arc::default(), vote: Arc::new(Mutex::new(vote)) };
        Ok(Self {
            reader,
            first_command: Box::new(|_| None),
            committed,
            snapshot_trigger,
            write_progress: Arc::default(),
            history: Arc::default(),
        })
    }

    /// Begins a term with a command instead of openraft's blank entry, so that no log can hold the term without it.
    /// `first_command` gets the leader's ID, and must return `None` unless that is this member: the entry has not been
    /// sent to any other member yet only then.
    pub(crate) fn beginning_terms_with(
        self,
        first_command: impl Fn(u64) -> Option<Command> + Send + Sync + 'static,
    ) -> Self {
        Self { first_command: Box::new(first_command), ..self }
    }

    /// Keeps `history`, which describes the log as it is now, up to date with every write.
    pub(crate) fn recording(self, history: Arc<Mutex<LogHistory>>) -> Self {
        if let Some(committed) = self.committed {
            history.lock().commit(to_position(committed));
        }
        Self { history, ..self }
    }

    /// The term of the saved vote.
    pub(crate) fn term(&self) -> u64 {
        self.reader.vote.lock().map_or(0, |vote| vote.leader_id().term)
    }

    pub(crate) fn reader(&self) -> LogReader {
        self.reader.clone()
    }

    /// The counters of this log's writes.
    pub(crate) fn write_progress(&self) -> Arc<WriteProgress> {
        self.write_progress.clone()
    }

    fn replace_blank(&self, mut entry: Entry) -> Entry {
        if matches!(entry.payload, EntryPayload::Blank) {
            let vote = self.reader.vote.lock().filter(Vote::is_committed);
            let leader = vote.map(|vote| *vote.leader_id());
            let leader = leader.filter(|leader| leader.term == entry.log_id.leader_id.term);
            if let Some(command) = leader.and_then(|leader| (self.first_command)(leader.voted_for))
            {
                entry.payload = EntryPayload::Normal(command);
            }
        }
        entry
    }

    /// A callback for the log thread and the receiver of what it reports.
    fn done(&self) -> (Done, impl Future<Output = io::Result<()>> + use<>) {
        let (sender, receiver) = oneshot::channel();
        let done = self.write_progress.follow(Box::new(move |result| {
            // The receiver is gone if the raft core has stopped.
            let _ = sender.send(result);
        }));
        let wait = async move {
            receiver.await.unwrap_or_else(|_| Err(io::Error::other("the log thread has stopped")))
        };
        (done, wait)
    }
}

/// A position of the segment log in openraft's terms.
pub(crate) fn from_position(position: LogPosition) -> LogId {
    log_id(position.term, position.index)
}

/// The inverse of [`from_position`].
pub(crate) fn to_position(id: LogId) -> LogPosition {
    LogPosition { term: id.leader_id.term, index: id.index }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> Result<Vec<Entry>, io::Error>
    where
        RB: std::ops::RangeBounds<u64> + Clone + std::fmt::Debug + OptionalSend,
    {
        self.reader.try_get_log_entries(range).await
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        self.reader.read_vote().await
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let (purged, last) = self.reader.log.state();
        let last_purged_log_id = purged.map(from_position);
        Ok(LogState {
            last_purged_log_id,
            last_log_id: last.map(from_position).or(last_purged_log_id),
        })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let (began, is_for_candidate) = (Instant::now(), !vote.is_committed());
        let write = VoteWrite { began: Some(began), took: None, is_for_candidate };
        self.write_progress.vote_write.send_replace(write);
        let (done, wait) = self.done();
        self.reader.log.save_vote(vote.to_bytes(), done);
        wait.await?;
        let took = Some(began.elapsed());
        self.write_progress.vote_write.send_replace(VoteWrite { took, ..write });
        *self.reader.vote.lock() = Some(*vote);
        host::step("vote saved");
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.committed = committed;
        if let Some(committed) = committed {
            self.reader.log.save_committed(to_position(committed));
            self.history.lock().commit(to_position(committed));
            self.write_progress.committed_up_to(committed.index);
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        // The commit position is not fsynced by itself and may point to an entry that a crash has lost.
        let last = self.reader.log.state().1.map(from_position);
        Ok(self.committed.min(last))
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut records = Vec::new();
        let mut bytes = 0;
        let mut recent = self.reader.recent.lock();
        let mut history = self.history.lock();
        for entry in entries.into_iter().map(|entry| self.replace_blank(entry)) {
            let command = match &entry.payload {
                EntryPayload::Normal(command) => Some(command.id()),
                _ => None,
            };
            history.append(to_position(entry.log_id), command);
            let (kind, payload) = encode_payload(&entry.payload);
            bytes += payload.len() as u64;
            records.push(LogRecord { position: to_position(entry.log_id), kind, payload });
            recent.push(entry);
        }
        drop((recent, history));
        self.snapshot_trigger.appended(bytes);
        let done = Box::new(move |result| callback.io_completed(result));
        self.reader.log.append(records, self.write_progress.follow_append(bytes, done));
        // After the append, so that the log's last index covers every byte that was counted before it is read.
        self.write_progress.count_appended(bytes);
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        self.reader.recent.lock().truncate_after(last.map(|id| id.index));
        self.history.lock().truncate_after(last.map(|id| id.index));
        let (done, wait) = self.done();
        self.reader.log.truncate_after(last.map(to_position), done);
        host::step("log truncation queued");
        wait.await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        self.reader.recent.lock().purge(upto.index);
        self.history.lock().purge(to_position(upto));
        let (_, last) = self.reader.log.state();
        let is_for_snapshot = last.is_none_or(|last| last.index <= upto.index);
        let (done, wait) = self.done();
        self.reader.log.purge(to_position(upto), done);
        host::step("log purge queued");
        // A crash that undoes any other purge only leaves more entries in the log, and a failure stops the next write.
        // Waiting would hold up raft, and so every write through this member, for up to two fsyncs.
        if is_for_snapshot {
            wait.await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use openraft::type_config::TypeConfigExt;

    use super::*;
    use crate::node::suite::{NoHooks, parts};

    fn blank(index: u64) -> Entry {
        Entry { log_id: log_id(1, index), payload: EntryPayload::Blank }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn append_is_acknowledged_only_by_the_log_thread() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (mut store, _machine) = parts(directory.path(), Arc::new(NoHooks));
        let (release, held) = mpsc::channel::<()>();
        let stall: Done = Box::new(move |_| held.recv().unwrap_or_default());
        store.reader.log.save_vote(Vote::new(1, 1).to_bytes(), stall);

        let (sender, mut acknowledged) = TypeConfig::oneshot();
        store.append([blank(0)], IOFlushed::signal(sender)).await.expect("queued");
        assert!(futures::poll!(&mut acknowledged).is_pending());
        drop(release);
        acknowledged.await.expect("a result").expect("synced");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_a_purge_of_the_whole_log_waits_for_the_disk() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (mut store, _machine) = parts(directory.path(), Arc::new(NoHooks));
        store.append((0..5).map(blank), IOFlushed::noop()).await.expect("queued");
        let (release, held) = mpsc::channel::<()>();
        let stall: Done = Box::new(move |_| held.recv().unwrap_or_default());
        store.reader.log.save_vote(Vote::new(1, 1).to_bytes(), stall);

        assert!(futures::poll!(Box::pin(store.purge(log_id(1, 2)))).is_ready());
        let mut whole = Box::pin(store.purge(log_id(1, 9)));
        assert!(futures::poll!(&mut whole).is_pending());
        drop(release);
        whole.await.expect("synced");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn commit_position_is_limited_to_the_entries_in_the_log() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (mut store, _machine) = parts(directory.path(), Arc::new(NoHooks));
        store.append((0..5).map(blank), IOFlushed::noop()).await.expect("queued");
        for (saved, read) in [(2, 2), (8, 4)] {
            store.save_committed(Some(log_id(1, saved))).await.expect("queued");
            assert_eq!(store.read_committed().await.expect("readable"), Some(log_id(1, read)));
        }
    }
}
