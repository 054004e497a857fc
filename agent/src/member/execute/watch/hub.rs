//! The hub task: moves applied rows from the inbox to the watchers and lets the late ones catch up.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use store::watch::{CatchUp, Counters, Delivery, Limits, Replay, StoredRun, StreamId};
use store::{Change, HistoryError, Row};
use tokio::sync::Semaphore;

use api::etcdserverpb::WatchCreateRequest;

use super::inbox::Inbox;
use super::source::WatchSource;

/// Rows and their matches that are handled under one hold of the lock, in about a millisecond.
const WORK_PER_HOLD: usize = 16_384;

/// With more watchers than this behind, a turn of catch-up would hold up raft, so it runs on a blocking thread.
const INLINE_WATCHERS_MAX: usize = 1_024;

/// Streams that read a piece of a large revision at the same time. A piece can exceed its memory permit by one event.
const PIECE_READS_MAX: usize = 4;

/// Watch settings.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Bounds of outboxes and responses.
    pub limits: Limits,
    /// Interval of progress notifications to idle watchers that requested them; at least 100 ms.
    pub progress_interval: Duration,
    /// Bytes one request message may have.
    pub request_bytes_max: usize,
}

/// All watchers, behind one lock; see [`store::watch::Hub`].
#[derive(Debug)]
pub struct Hub {
    inbox: Inbox,
    /// Held by the hub task while it offers a slice of rows and by streams for one request. Taken
    /// before the inbox's lock when both are needed.
    state: Mutex<store::watch::Hub>,
    counters: Arc<Counters>,
    /// Taken before the memory for a piece, so that streams which only wait hold none.
    pub(super) piece_reads: Semaphore,
    options: Options,
}

impl Hub {
    /// A hub nobody watches yet.
    pub fn new(options: Options) -> Self {
        let state = store::watch::Hub::new(options.limits, 0);
        let counters = state.counters().clone();
        let piece_reads = Semaphore::new(PIECE_READS_MAX);
        Self { inbox: Inbox::default(), state: Mutex::new(state), counters, piece_reads, options }
    }

    /// The gauges and counters of watching.
    pub fn counters(&self) -> &Arc<Counters> {
        &self.counters
    }

    /// The operator's choices.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Commands were applied: hands their rows to the hub task. Called in log order on the apply
    /// task, with all rows of a revision in one call, after history can return them; never waits.
    pub fn applied(&self, changes: &[Change], current_revision: i64) {
        self.inbox.push(changes, current_revision);
    }

    /// The store was replaced by a snapshot at `current_revision`, or opened there: watchers read
    /// what they did not see from history.
    pub fn replaced(&self, current_revision: i64) {
        self.inbox.skip(current_revision);
    }

    /// The highest revision passed to [`Self::applied`] or [`Self::replaced`].
    pub fn announced_revision(&self) -> i64 {
        self.inbox.position()
    }

    /// Ends all streams and the hub task, because the member stops.
    pub fn stop(&self) {
        self.state.lock().stop();
        self.inbox.stop();
    }

    /// The hub task; ends after [`Self::stop`] or when history cannot be read.
    pub async fn run(self: Arc<Self>, source: Arc<dyn WatchSource>) {
        if let Err(error) = self.serve(&source).await {
            source.history_failed(&error);
        }
    }

    pub(super) fn open(&self) -> (StreamId, Delivery) {
        self.state.lock().open()
    }

    /// Calls `visit` with the first key of each watcher of a stream, under the hub's lock.
    pub fn visit_keys(&self, stream: StreamId, visit: impl FnMut(&[u8])) {
        self.state.lock().watched_keys(stream).for_each(visit);
    }

    /// The number of watchers of a stream.
    pub fn watcher_count(&self, stream: StreamId) -> usize {
        self.state.lock().watcher_count(stream)
    }

    /// As [`store::watch::Hub::removable_revision`].
    pub fn removable_revision(&self, compacted: i64, retained: i64) -> i64 {
        self.state.lock().removable_revision(compacted, retained)
    }

    pub(super) fn close(&self, stream: StreamId) {
        let mut state = self.state.lock();
        state.close(stream);
        self.unwatch_if_idle(&state);
    }

    pub(super) fn create(
        &self,
        stream: StreamId,
        request: &WatchCreateRequest,
        source: &dyn WatchSource,
    ) -> bool {
        let mut state = self.state.lock();
        if let Some(skipped) = self.inbox.watch() {
            state.skip_to(skipped);
        }
        let current = source.header().revision;
        let created = state.create(stream, request, current, source.past().compact_revision());
        self.unwatch_if_idle(&state);
        drop(state);
        // The new watcher may need to catch up from history.
        self.inbox.bell.notify_one();
        created
    }

    pub(super) fn refuse(&self, stream: StreamId, reason: String, source: &dyn WatchSource) {
        self.state.lock().refuse(stream, reason, source.header().revision);
    }

    /// Ends the watchers of a stream that `refusal` gives a reason for, and returns their ids.
    pub(super) fn revoke(
        &self,
        stream: StreamId,
        refusal: impl Fn(&[u8], &[u8]) -> Option<String>,
        source: &dyn WatchSource,
    ) -> Vec<i64> {
        let mut state = self.state.lock();
        let revoked = state.revoke(stream, refusal, source.header().revision);
        self.unwatch_if_idle(&state);
        revoked
    }

    pub(super) fn cancel(&self, stream: StreamId, watch_id: i64, source: &dyn WatchSource) {
        let mut state = self.state.lock();
        state.cancel(stream, watch_id, source.header().revision);
        self.unwatch_if_idle(&state);
    }

    /// As [`store::watch::Hub::abandons`].
    pub(super) fn abandons(
        &self,
        stream: StreamId,
        run: &StoredRun,
        delivery: &mut Delivery,
        source: &dyn WatchSource,
    ) -> bool {
        // Spares the later pieces the lock.
        if run.has_begun() {
            return false;
        }
        let mut state = self.state.lock();
        let is_abandoned = state.abandons(stream, run, delivery, source.past().compact_revision());
        self.unwatch_if_idle(&state);
        is_abandoned
    }

    pub(super) fn request_bookmark(&self, stream: StreamId, source: &dyn WatchSource) {
        let mut state = self.state.lock();
        // Rows applied while there was no watcher are covered by `create`; all others pass through the hub.
        state.request_bookmark(stream, source.header().revision);
    }

    pub(super) fn tick(&self, stream: StreamId) {
        self.state.lock().tick(stream);
    }

    /// Leaves the work to the hub task, so that a connection's thread does not wait for the lock.
    pub(super) fn resume(&self, stream: StreamId) {
        self.inbox.resume(stream);
    }

    fn unwatch_if_idle(&self, state: &store::watch::Hub) {
        if state.is_idle() {
            self.inbox.unwatch();
        }
    }

    async fn serve(self: &Arc<Self>, source: &Arc<dyn WatchSource>) -> Result<(), HistoryError> {
        loop {
            let applied = self.inbox.take();
            if applied.stopped {
                return Ok(());
            }
            let mut busy = !applied.rows.is_empty();
            if busy {
                host::step("watch rows taken").await;
            }
            if let Some(current) = applied.lost_up_to {
                self.state.lock().resync(current);
            }
            self.feed(&applied.rows).await;
            for stream in applied.resumed {
                self.state.lock().resume(stream);
            }
            busy |= self.catch_up(source).await?;
            if busy {
                // Let the connections that were just woken run.
                tokio::task::yield_now().await;
            } else {
                self.inbox.bell.notified().await;
            }
        }
    }

    async fn feed(&self, mut rows: &[Row]) {
        let work_max = host::limit("watch work per hold", WORK_PER_HOLD, 1..=8);
        while !rows.is_empty() {
            rows = &rows[self.feed_some(rows, work_max)..];
            if !rows.is_empty() {
                tokio::task::yield_now().await;
            }
        }
    }

    fn feed_some(&self, rows: &[Row], work_max: usize) -> usize {
        let mut state = self.state.lock();
        let fed = state.feed_some(rows, work_max);
        // A request that waits for the lock goes before the next hold.
        MutexGuard::unlock_fair(state);
        fed
    }

    /// Runs one round of catch-up from history. Returns false if no watcher can make progress.
    async fn catch_up(
        self: &Arc<Self>,
        source: &Arc<dyn WatchSource>,
    ) -> Result<bool, HistoryError> {
        let compacted = source.past().compact_revision();
        let Some(turn) = self.state.lock().plan(compacted) else { return Ok(false) };
        host::step("watch catch-up planned").await;
        let replay = read(turn, source).await?;
        host::step("watch history read").await;
        let compacted = source.past().compact_revision();
        let inline_max = host::limit("watchers replayed inline", INLINE_WATCHERS_MAX, 1..=2);
        if self.state.lock().catching_up() <= inline_max {
            self.state.lock().replay(replay, compacted);
            return Ok(true);
        }
        let hub = self.clone();
        let replaying =
            host::task::spawn_blocking(move || hub.state.lock().replay(replay, compacted));
        replaying.await.map_err(|error| HistoryError::Io(error.to_string()))?;
        Ok(true)
    }
}

async fn read(turn: CatchUp, source: &Arc<dyn WatchSource>) -> Result<Replay, HistoryError> {
    if !turn.blocks() {
        return turn.read(source.past());
    }
    let source = source.clone();
    let reading = host::task::spawn_blocking(move || turn.read(source.past()));
    reading.await.unwrap_or_else(|error| Err(HistoryError::Io(error.to_string())))
}
