//! [`Backend`], the handle of an open database. Each submodule adds the methods for one subject.

mod copy;
mod history;
mod loading;
pub(super) mod stored;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use host::thread::{self, JoinHandle};
use parking_lot::{Mutex, RwLock};
use store::{Change, RowBuffer};

use super::conversion::{self, CONVERTED_NUMBER};
use super::error::BackendError;
use super::files;
use super::incoming::{IncomingDatabase, IncomingFiles};
use super::read::generation::Generation;
use super::state::options::BackendOptions;
use super::state::pending::{Batch, COMMIT_ROWS, FlushDone, Queue, View, WriterRequest};
use super::state::progress::{ProgressCounters, WriterProgress};
use super::state::shared::{CorruptionReport, Health, RESERVE_BYTES_MIN, Shared, WriterStatus};
use super::writer::Writer;
use super::writer::database::Database;
use crate::position::LogPosition;

/// With more free space than this, the disk can hold the reserve and the whole queue twice.
const WAITING_MATTERS_BYTES: u64 = 256 << 20;

/// The part of the reserve that counts as headroom. Without it, writes would slow to a trickle just before the disk is
/// reported as full.
const RESERVE_BYTES_LENT: u64 = RESERVE_BYTES_MIN / 4;

/// The number of an empty database.
const FIRST_NUMBER: u64 = 1;

/// The database; cloning shares it. Also the [`store::History`] of the store.
#[derive(Clone)]
pub struct Backend(pub(super) Arc<Inner>);

pub(super) struct Inner {
    pub shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle>>,
}

impl Backend {
    /// Checks that the directory's database file, if any, has a valid header. Changes nothing.
    ///
    /// # Errors
    /// When it cannot be read, or is no database.
    pub fn check(directory: &Path) -> Result<(), BackendError> {
        files::check(directory)
    }

    /// The free disk space that a start needs to convert the directory's database from an older format; `None` if there is
    /// nothing to convert. Changes nothing, and works beside a running member.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn conversion_bytes(directory: &Path) -> Result<Option<u64>, BackendError> {
        let Some((number, path)) = files::current_state(directory)? else { return Ok(None) };
        Ok(files::has_older_format(&path)?.then(|| files::state_bytes(directory, number)))
    }

    /// Opens the database in a directory, or makes an empty one. One of an older format is converted, and stays as it is
    /// until the first write.
    ///
    /// # Errors
    /// When the directory cannot be used, or holds a database that is damaged or newer.
    pub fn open(options: BackendOptions) -> Result<Self, BackendError> {
        let (number, original) = prepare_directory(&options.path)?;
        let database = Database::open(&options.path, number)?;
        let shared = Arc::new(Shared {
            view: RwLock::new(View {
                overlay: RowBuffer::default(),
                generation: database.generation(),
            }),
            queue: Queue::new(options.batching),
            state: Mutex::new(WriterStatus {
                durable: None,
                membership: database.membership()?,
                health: Health::Good,
            }),
            progress: ProgressCounters::default(),
            directory: options.path,
            on_fatal: options.on_fatal,
            commit_observer: options.commit_observer,
            on_short: options.on_short,
            allocated_bytes: AtomicU64::new(0),
            reclaimable_bytes: AtomicU64::new(0),
            free_space_bytes: AtomicU64::new(u64::MAX),
            skips_values: AtomicBool::new(false),
            incoming: AtomicU64::new(1),
            #[cfg(test)]
            rejects_commits: AtomicBool::new(false),
            #[cfg(test)]
            free_bytes: AtomicU64::new(u64::MAX),
        });
        let path = database.path.clone();
        let writer = Writer::new(shared.clone(), database, original)?;
        let thread = thread::spawn("db-writer", move || writer.run())
            .map_err(|error| BackendError::io("starting the writer of", &path, error))?;
        Ok(Self(Arc::new(Inner { shared, thread: Mutex::new(Some(thread)) })))
    }

    /// The durable applied position; `None` if nothing has been applied.
    pub fn position(&self) -> Option<LogPosition> {
        self.durable()
    }

    /// The membership as of the last commit; `None` before the first.
    pub fn membership(&self) -> Option<Bytes> {
        self.0.shared.state.lock().membership.clone()
    }

    /// Queues an applied batch, in order. Its rows are readable when this returns. They are committed according to
    /// [`Batching`], usually within about 100 ms, and become durable later. Blocks while the queue is
    /// full. After the writer has stopped, rows stay in memory until the process exits: the raft log still holds them.
    ///
    /// # Panics
    /// If a batch mixes row removals with other changes. Only compaction removes rows, in batches of its own.
    pub fn enqueue(&self, batch: Batch) {
        let removals = batch.changes.iter().filter(|it| matches!(it, Change::RowsRemoved(_)));
        let removals = removals.count();
        assert!(
            removals == 0 || removals == batch.changes.len(),
            "a batch with removals contains no other changes"
        );
        let shared = &self.0.shared;
        shared.queue.push(batch, &shared.view);
    }

    /// Whether `enqueue` would take the batch without blocking, if nobody else enqueued meanwhile.
    pub fn has_room_for(&self, batch: &Batch) -> bool {
        self.0.shared.queue.has_room_for(batch)
    }

    /// Whether heavy writes should pause, so that `enqueue` does not block later.
    pub fn is_behind(&self) -> bool {
        self.0.shared.queue.is_behind()
    }

    /// The position up to which the database is durable. The log may be purged up to it, never beyond. Advances
    /// after about 1 MiB of changes and with every flush.
    pub fn durable(&self) -> Option<LogPosition> {
        self.0.shared.state.lock().durable
    }

    /// Commits and syncs what was enqueued before.
    ///
    /// # Errors
    /// `done` gets one when the writer has stopped.
    pub fn flush(&self, done: FlushDone) {
        self.0.shared.queue.order(WriterRequest::Flush(done));
    }

    /// Syncs the committed transactions, even while a full disk blocks further commits. That is enough to learn how
    /// far the log can be purged.
    ///
    /// # Errors
    /// `done` gets one when the writer has stopped.
    pub fn sync(&self, done: FlushDone) {
        self.0.shared.queue.sync(done);
    }

    /// Makes the writer stop on a full disk instead of waiting for space. Used when the process is about to exit;
    /// the raft log holds any missing data.
    pub fn drain(&self) {
        self.0.shared.queue.drain();
    }

    /// Returns the disk space of all compacted rows to the file system and truncates the write-ahead file, in steps between
    /// commits. Everything enqueued earlier is then committed and synced. A running snapshot keeps its files.
    ///
    /// # Errors
    /// `done` gets one if there is no disk space for a copy of a history file, or the writer has stopped.
    pub fn shrink(&self, done: FlushDone) {
        self.0.shared.queue.order(WriterRequest::Shrink(done));
    }

    /// Has the writer activate a received database. Blocks.
    pub(crate) fn activate(&self, received: IncomingFiles) -> Result<(), BackendError> {
        let (sender, receiver) = thread::oneshot();
        let done = Box::new(move |outcome| sender.send(outcome));
        self.0.shared.queue.order(WriterRequest::Install(received, done));
        receiver.wait().unwrap_or(Err(BackendError::Closed))
    }

    /// The state of the writer. The disk also counts as full if the queued batches would fill it.
    pub fn health(&self) -> Health {
        let shared = &self.0.shared;
        let health = shared.state.lock().health.clone();
        let room = shared.free_space_bytes.load(Ordering::Relaxed);
        // The queue is bounded, so its size matters only when free space is low.
        if health == Health::Good
            && room < WAITING_MATTERS_BYTES
            && 2 * shared.queue.waiting().bytes as u64 + shared.reserve_bytes() > room
        {
            return Health::DiskFull;
        }
        health
    }

    /// The disk space that further batches may take while most of the reserve for deletions remains. Never waits for
    /// the disk.
    pub fn headroom_bytes(&self) -> u64 {
        let shared = &self.0.shared;
        let free_bytes = shared.free_space_bytes.load(Ordering::Relaxed);
        let mut kept_bytes = shared.reserve_bytes() - RESERVE_BYTES_LENT;
        if free_bytes < WAITING_MATTERS_BYTES {
            kept_bytes += 2 * shared.queue.waiting().bytes as u64;
        }
        free_bytes.saturating_sub(kept_bytes)
    }

    /// How far the writer has come, for detecting a stalled disk.
    pub fn writer_progress(&self) -> WriterProgress {
        self.0.shared.progress.read()
    }

    /// The number of rows that are enqueued and not committed.
    pub fn pending_rows(&self) -> usize {
        self.0.shared.queue.waiting().rows
    }

    /// Whether compaction should wait for a commit before it enqueues more rows to remove.
    pub fn has_many_removals(&self) -> bool {
        self.0.shared.queue.waiting().removals >= COMMIT_ROWS
    }

    /// The size of the tables and the history files as of the last commit. The write-ahead file is not added: its length
    /// reflects recent activity, not the amount of data.
    pub fn size_bytes(&self) -> u64 {
        self.0.shared.allocated_bytes.load(Ordering::Relaxed)
    }

    /// The part of [`Self::size_bytes`] that [`Self::shrink`] would release, as of the last commit.
    pub fn reclaimable_bytes(&self) -> u64 {
        self.0.shared.reclaimable_bytes.load(Ordering::Relaxed)
    }

    /// The directory of the database files.
    pub fn directory(&self) -> &Path {
        &self.0.shared.directory
    }

    /// Returns a unique number for a temporary file.
    pub(crate) fn next_number(&self) -> u64 {
        self.0.shared.incoming.fetch_add(1, Ordering::Relaxed)
    }

    /// The enqueued batches that a view of the database, opened afterwards, may lack.
    pub(crate) fn uncommitted(&self) -> Vec<Batch> {
        self.0.shared.queue.uncommitted()
    }

    pub(crate) fn corruption_report(&self, generation: &Generation) -> CorruptionReport {
        CorruptionReport { shared: Arc::downgrade(&self.0.shared), generation: generation.number }
    }

    pub(crate) fn generation(&self) -> Arc<Generation> {
        self.0.shared.view.read().generation.clone()
    }

    /// Commits and syncs what was enqueued, then stops the writer. Blocks.
    pub fn close(&self) {
        self.0.close();
    }
}

/// Returns the number of the database to open, and that of the database from which it was just converted, if any.
fn prepare_directory(directory: &Path) -> Result<(u64, Option<u64>), BackendError> {
    files::check(directory)?;
    let Some(number) = files::open_directory(directory)? else {
        IncomingDatabase::create(directory, FIRST_NUMBER)?.finish()?.activate(FIRST_NUMBER)?;
        return Ok((FIRST_NUMBER, None));
    };
    let path = files::state_path(directory, number);
    if !files::has_older_format(&path)? {
        return Ok((number, None));
    }
    // No release has given this number to a database of an older format, so its header is damaged.
    if number == CONVERTED_NUMBER {
        return Err(BackendError::corrupt(&path, "its format is too old for its name"));
    }
    conversion::convert(directory, number)?;
    Ok((CONVERTED_NUMBER, Some(number)))
}

impl Inner {
    fn close(&self) {
        self.shared.queue.close();
        let Some(thread) = self.thread.lock().take() else { return };
        thread.join();
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}
