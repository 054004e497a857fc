//! Batches that are enqueued but not committed: the writer's queue, and an overlay that makes their rows readable.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use host::Instant;
use host::memory::Buffer;
use host::thread::Condvar;
use parking_lot::Mutex;
use store::{Change, RowBuffer};

use crate::backend::error::BackendError;
use crate::backend::incoming::IncomingFiles;
use crate::backend::read::generation::Generation;
use crate::position::LogPosition;

/// What one run of applied commands changed, and the position after it.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The log position of the last command in the batch.
    pub position: LogPosition,
    /// The membership, when an entry in the run changed it.
    pub membership: Option<Bytes>,
    /// The changes, in order.
    pub changes: Vec<Change>,
}

/// When a transaction is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Batching {
    /// A transaction is due when its first batch has waited this long.
    pub delay: Duration,
    /// A transaction with this many rows is due and takes no further batch. Capped at [`COMMIT_ROWS`].
    pub rows: usize,
}

impl Default for Batching {
    fn default() -> Self {
        Self { delay: Duration::from_millis(100), rows: COMMIT_ROWS }
    }
}

/// The default and the maximum of [`Batching::rows`].
pub(crate) const COMMIT_ROWS: usize = 10_000;
/// A transaction is due, and takes no further batch, with this many bytes of records. Raft log writes wait while the disk
/// writes them.
const COMMIT_BYTES: usize = 2 << 20;
/// `enqueue` blocks when more rows than this would wait.
const QUEUE_ROWS_MAX: usize = 4 * COMMIT_ROWS;
/// With this many bytes waiting, heavy writes pause. It is low, so that the member with the fastest writer does not fill
/// the queues of the others.
const BEHIND_BYTES: usize = COMMIT_BYTES;

/// The size of queued batches, in rows and bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BatchSize {
    pub rows: usize,
    pub bytes: usize,
    /// How many of the rows are compacted ones to mark.
    pub removals: usize,
}

impl BatchSize {
    fn of(batch: &Batch) -> Self {
        let mut weight = Self::default();
        for change in &batch.changes {
            match change {
                Change::Row(row) => {
                    weight.rows += 1;
                    weight.bytes += row.record.as_bytes().len();
                }
                Change::Tombstones(rows) => {
                    weight.rows += rows.row_count();
                    weight.bytes += rows.record_bytes();
                }
                Change::RowsRemoved(revisions) => {
                    weight.rows += revisions.len();
                    weight.removals += revisions.len();
                }
                Change::V2(applied) => {
                    weight.rows += applied.rows();
                    weight.bytes += applied.bytes();
                }
                Change::Auth(change) => {
                    weight.rows += 1;
                    weight.bytes += change.list_bytes();
                }
                _ => weight.rows += 1,
            }
        }
        weight
    }

    pub fn add(&mut self, other: Self) {
        self.rows += other.rows;
        self.bytes += other.bytes;
        self.removals += other.removals;
    }

    pub fn remove(&mut self, other: Self) {
        self.rows -= other.rows;
        self.bytes -= other.bytes;
        self.removals -= other.removals;
    }

    fn fills_transaction(self, batching: Batching) -> bool {
        self.rows >= batching.rows || self.bytes >= COMMIT_BYTES
    }
}

/// The state that readers use. One lock covers it, because a snapshot replaces all of it at once.
pub(crate) struct View {
    /// Uncommitted rows that readers must already find.
    pub overlay: RowBuffer,
    pub generation: Arc<Generation>,
}

/// The queue of the writer. Bounded by [`QUEUE_ROWS_MAX`] and [`Buffer::DatabaseQueue`].
#[derive(Default)]
pub(crate) struct Queue {
    batching: Batching,
    state: Mutex<State>,
    filled: Condvar,
    drained: Condvar,
}

#[derive(Default)]
struct State {
    batches: VecDeque<(Instant, Batch)>,
    /// The batches that the writer is working on. It may just have committed them.
    in_progress: Option<Arc<[Batch]>>,
    /// The size of `batches`, plus the batches that the writer has taken but not committed.
    waiting: BatchSize,
    /// With the number of batches that were queued before each.
    orders: VecDeque<(u64, WriterRequest)>,
    /// Callbacks that wait for a sync of the committed transactions.
    syncs: Vec<FlushDone>,
    /// How many batches were ever queued, and how many were taken or discarded.
    pushed: u64,
    taken: u64,
    closing: bool,
    /// A full disk is not waited for.
    draining: bool,
    /// The writer has ended: nothing is taken any more.
    closed: bool,
}

/// Called once, on the writer's thread: everything enqueued before is committed and synced, and
/// this is the position it reaches, `None` while nothing has been applied. Must be quick.
pub type FlushDone = Box<dyn FnOnce(Result<Option<LogPosition>, BackendError>) + Send>;

/// A request to the writer other than a commit.
pub(crate) enum WriterRequest {
    /// Commit and sync.
    Flush(FlushDone),
    /// Return the space of all compacted rows to the file system.
    Shrink(FlushDone),
    /// Make a received database the active one.
    Install(IncomingFiles, Box<dyn FnOnce(Result<(), BackendError>) + Send>),
}

impl WriterRequest {
    pub fn refuse(self, error: BackendError) {
        match self {
            Self::Flush(done) | Self::Shrink(done) => done(Err(error)),
            Self::Install(_, done) => done(Err(error)),
        }
    }
}

/// What the writer does next.
pub(crate) enum Work {
    /// Commit these. Non-empty.
    Commit(Arc<[Batch]>),
    /// Everything queued before the order is committed.
    WriterRequest(WriterRequest),
    /// Sync the committed transactions, then call these callbacks.
    Sync(Vec<FlushDone>),
    /// Nothing is due, so background work can run.
    Idle,
    Close,
}

impl Queue {
    pub fn new(batching: Batching) -> Self {
        let rows = host::limit("database commit rows", batching.rows.clamp(1, COMMIT_ROWS), 2..=32);
        Self { batching: Batching { rows, ..batching }, ..Self::default() }
    }

    /// Adds a batch and makes its rows readable in `view`; blocks while the queue is full.
    /// Once the writer has ended, the rows are only made readable.
    pub fn push(&self, batch: Batch, view: &parking_lot::RwLock<View>) {
        let weight = BatchSize::of(&batch);
        let mut state = self.state.lock();
        while !state.closed && state.is_full(weight) {
            self.drained.wait(&mut state);
        }
        let mut view = view.write();
        batch.changes.iter().for_each(|change| view.overlay.push(change));
        drop(view);
        if state.closed {
            return;
        }
        state.waiting.add(weight);
        state.pushed += 1;
        state.batches.push_back((Instant::now(), batch));
        let wake = state.batches.len() == 1 || state.waiting.fills_transaction(self.batching);
        drop(state);
        if wake {
            self.filled.notify_one();
        }
    }

    /// Whether `push` would not block now.
    pub fn has_room_for(&self, batch: &Batch) -> bool {
        let state = self.state.lock();
        state.closed || !state.is_full(BatchSize::of(batch))
    }

    /// Whether more is waiting than the writer needs to stay busy.
    pub fn is_behind(&self) -> bool {
        let waiting = self.state.lock().waiting;
        waiting.rows >= QUEUE_ROWS_MAX / 2 || waiting.bytes >= BEHIND_BYTES
    }

    /// Queues an order. It runs after all batches that are queued now.
    pub fn order(&self, order: WriterRequest) {
        let mut state = self.state.lock();
        if state.closed {
            drop(state);
            return order.refuse(BackendError::Closed);
        }
        let before = state.pushed;
        state.orders.push_back((before, order));
        drop(state);
        self.filled.notify_one();
    }

    /// Asks for a sync of what is committed.
    pub fn sync(&self, done: FlushDone) {
        let mut state = self.state.lock();
        if state.closed {
            drop(state);
            return done(Err(BackendError::Closed));
        }
        state.syncs.push(done);
        drop(state);
        self.filled.notify_one();
    }

    /// Takes the callbacks that wait for a sync.
    pub fn take_syncs(&self) -> Vec<FlushDone> {
        std::mem::take(&mut self.state.lock().syncs)
    }

    /// Makes the writer stop waiting for space on a full disk.
    pub fn drain(&self) {
        self.state.lock().draining = true;
        self.filled.notify_one();
    }

    /// Lets the writer end once everything is committed.
    pub fn close(&self) {
        self.state.lock().closing = true;
        self.filled.notify_one();
    }

    /// Waits until something is due, or until `spare_time` when nothing is.
    pub fn next(&self, spare_time: Option<Instant>) -> Work {
        let mut state = self.state.lock();
        // Otherwise a flush would report too early, and an export would miss the batches.
        assert!(state.in_progress.is_none(), "taken batches are committed before other work");
        loop {
            if !state.syncs.is_empty() {
                return Work::Sync(std::mem::take(&mut state.syncs));
            }
            if let Some(order) = state.take_order() {
                return Work::WriterRequest(order);
            }
            let deadline = state.batches.front().map(|(since, _)| *since + self.batching.delay);
            let urgent = state.closing
                || !state.orders.is_empty()
                || state.waiting.fills_transaction(self.batching);
            match deadline {
                Some(deadline) if urgent || Instant::now() >= deadline => {
                    let batches: Arc<[Batch]> = state.take_batches(self.batching).into();
                    state.in_progress = Some(batches.clone());
                    return Work::Commit(batches);
                }
                None if state.closing => return Work::Close,
                _ if spare_time.is_some_and(|from| Instant::now() >= from) => return Work::Idle,
                _ => match deadline.into_iter().chain(spare_time).min() {
                    Some(until) => _ = self.filled.wait_until(&mut state, until),
                    None => self.filled.wait(&mut state),
                },
            }
        }
    }

    /// Records that the batches of the last [`Work::Commit`] were committed, and wakes blocked callers.
    pub fn committed(&self, weight: BatchSize) {
        let mut state = self.state.lock();
        state.waiting.remove(weight);
        state.in_progress = None;
        drop(state);
        self.drained.notify_all();
    }

    /// Every batch that is not committed, in order, possibly after some that are.
    pub fn uncommitted(&self) -> Vec<Batch> {
        let state = self.state.lock();
        let in_progress = state.in_progress.as_deref().unwrap_or_default();
        in_progress.iter().chain(state.batches.iter().map(|(_, batch)| batch)).cloned().collect()
    }

    /// Pauses after a failed commit, ending early if a sync is requested. Returns true if there must be no further
    /// attempt because the process is about to exit.
    pub fn pause(&self, pause: Duration) -> bool {
        let mut state = self.state.lock();
        let deadline = Instant::now() + pause;
        while !(state.closing || state.draining)
            && state.syncs.is_empty()
            && !self.filled.wait_until(&mut state, deadline)
        {}
        state.closing || state.draining
    }

    /// Forgets the batches: a snapshot contains them.
    pub fn discard(&self) {
        let mut state = self.state.lock();
        state.batches.clear();
        state.taken = state.pushed;
        state.waiting = BatchSize::default();
        drop(state);
        self.drained.notify_all();
    }

    /// Called when the writer has stopped: wakes blocked callers and fails all pending orders.
    pub fn end(&self, error: &BackendError) {
        let mut state = self.state.lock();
        state.closed = true;
        let orders = std::mem::take(&mut state.orders);
        let syncs = std::mem::take(&mut state.syncs);
        drop(state);
        self.drained.notify_all();
        syncs.into_iter().for_each(|done| done(Err(error.clone())));
        for (_, order) in orders {
            order.refuse(error.clone());
        }
    }

    /// The size of all uncommitted batches.
    pub fn waiting(&self) -> BatchSize {
        self.state.lock().waiting
    }
}

impl State {
    /// A batch longer than the bound passes when nothing else waits.
    fn is_full(&self, more: BatchSize) -> bool {
        let rows = self.waiting.rows;
        let bytes = self.waiting.bytes;
        (rows > 0 && rows + more.rows > QUEUE_ROWS_MAX)
            || (bytes > 0 && bytes + more.bytes > Buffer::DatabaseQueue.bytes())
    }

    /// The next order, once everything queued before it was taken. What is queued after it does
    /// not hold it up.
    fn take_order(&mut self) -> Option<WriterRequest> {
        let (before, _) = self.orders.front()?;
        if self.taken < *before {
            return None;
        }
        self.orders.pop_front().map(|(_, order)| order)
    }

    fn take_batches(&mut self, batching: Batching) -> Vec<Batch> {
        let mut taken = Vec::new();
        let mut weight = BatchSize::default();
        while let Some((_, batch)) = self.batches.pop_front() {
            weight.add(BatchSize::of(&batch));
            self.taken += 1;
            taken.push(batch);
            if weight.fills_transaction(batching) {
                break;
            }
        }
        taken
    }
}

/// Rows and bytes of batches that were taken together.
pub(crate) fn weight_of(batches: &[Batch]) -> BatchSize {
    let mut weight = BatchSize::default();
    batches.iter().for_each(|batch| weight.add(BatchSize::of(batch)));
    weight
}
