//! The database: the store's rows and the applied position, written asynchronously to client responses.

pub(crate) mod auth;
mod builder;
pub(crate) mod checksum;
mod copy;
pub(crate) mod digest;
mod error;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod indexed;
pub(crate) mod lease_checkpoints;
mod load;
mod migration;
mod pending;
mod pread;
mod progress;
pub(crate) mod pwrite;
mod read_ahead;
pub(crate) mod readers;
mod removal_pace;
mod revisions;
pub(crate) mod rows;
pub(crate) mod schema;
mod stored;
mod summaries;
mod system_calls;
pub(crate) mod tables;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod transaction;
pub(crate) mod v2;
mod verify;
pub(crate) mod write_behind;
mod writer;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use host::thread::{self, JoinHandle};
use parking_lot::{Mutex, RwLock};
use store::Change;

pub use builder::{BulkRow, DatabaseBuilder, DatabaseMetadata};
use digest::Digests;
pub use error::BackendError;
use holds::Holds;
pub use holds::{RemovalPermit, RowHold};
pub use pending::{Batch, Batching};
use pending::{Overlay, Queue};
use progress::ProgressCounters;
pub use progress::WriterProgress;
use readers::Generation;
use removal_pace::RemovalPace;
use revisions::Revisions;
pub use stored::StoredState;
use verify::Verification;
use writer::{Writer, WriterRequest};

use crate::log::LowSpaceObserver;
use crate::position::LogPosition;
use crate::snapshot::{SnapshotReader, SnapshotWriter};

/// Called once, on the writer's thread: everything enqueued before is committed and synced, and
/// this is the position it reaches, `None` while nothing has been applied. Must be quick.
pub type FlushDone = Box<dyn FnOnce(Result<Option<LogPosition>, BackendError>) + Send>;

/// Receives the duration of each transaction, on the writer's thread. Must be quick.
pub type CommitObserver = Arc<dyn Fn(Duration) + Send + Sync>;

/// Receives the error that has stopped the database permanently.
pub type FailureObserver = Arc<dyn Fn(&BackendError) + Send + Sync>;

/// How the database is opened.
#[derive(Clone)]
pub struct BackendOptions {
    /// The directory of the database files; made when missing.
    pub path: PathBuf,
    /// Called once when the database fails permanently or a reader finds damage. The process must then exit.
    pub on_fatal: Option<FailureObserver>,
    /// Called for every transaction, including its fsync and checkpoint if one was due.
    pub commit_observer: Option<CommitObserver>,
    /// When enqueued batches are committed.
    pub batching: Batching,
    /// Called when disk space is low, so that the caller can free space outside the database.
    pub on_short: Option<LowSpaceObserver>,
}

impl BackendOptions {
    /// A database in the directory `path`.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            on_fatal: None,
            commit_observer: None,
            batching: Batching::default(),
            on_short: None,
        }
    }
}

/// With more free space than this, the disk can hold the whole queue twice: in the write-ahead file and the
/// database.
const WAITING_MATTERS_BYTES: u64 = 128 << 20;

/// The state of the writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// Writes are succeeding.
    Good,
    /// The disk is full, or has only the space reserved for deletions. Failed writes are retried twice a second,
    /// and `enqueue` blocks once the queue is full. The raft log still holds everything.
    DiskFull,
    /// Stopped permanently, for the given reason.
    Failed(String),
}

/// The database; cloning shares it. Also the [`store::History`] of the store.
#[derive(Clone)]
pub struct Backend(Arc<Inner>);

struct Inner {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle>>,
    verification: Mutex<Option<Verification>>,
}

/// State shared by the callers and the writer thread.
struct Shared {
    view: RwLock<View>,
    queue: Queue,
    holds: Mutex<Holds>,
    removal_pace: Mutex<RemovalPace>,
    state: Mutex<WriterStatus>,
    progress: ProgressCounters,
    directory: PathBuf,
    on_fatal: Option<FailureObserver>,
    commit_observer: Option<CommitObserver>,
    on_short: Option<LowSpaceObserver>,
    /// Pages of the database, used and free, as of the last commit.
    allocated_bytes: AtomicU64,
    /// The part of `allocated_bytes` in free pages.
    free_page_bytes: AtomicU64,
    /// Free disk space at the writer's last check.
    free_space_bytes: AtomicU64,
    /// Numbers the files being made: databases being received, exports.
    incoming: AtomicU64,
    /// The load has not verified every value, and the next load would not either.
    skips_values: AtomicBool,
    /// Simulates a small disk in tests.
    #[cfg(test)]
    pages_max: AtomicU64,
    #[cfg(test)]
    free_bytes: AtomicU64,
}

/// The state that readers use. One lock covers it, because a snapshot replaces all of it at once.
struct View {
    overlay: Overlay,
    revisions: Revisions,
    generation: Arc<Generation>,
    /// A snapshot was installed and is not loaded yet. Readers of the old state then miss rows without any damage.
    awaits_load: bool,
}

struct WriterStatus {
    durable: Option<LogPosition>,
    membership: Option<Bytes>,
    health: Health,
}

impl Shared {
    /// Sets the health. Returns false if the database has already failed, which is permanent.
    fn set_health(&self, health: Health) -> bool {
        let mut state = self.state.lock();
        let is_open = !matches!(state.health, Health::Failed(_));
        if is_open {
            state.health = health;
        }
        is_open
    }

    fn fail(&self, error: &BackendError) {
        if !self.set_health(Health::Failed(error.to_string())) {
            return;
        }
        if self.skips_values.load(Ordering::Relaxed)
            && matches!(error, BackendError::Corrupt { .. })
        {
            files::mark_damaged(&self.directory);
        }
        if let Some(on_fatal) = &self.on_fatal {
            on_fatal(error);
        }
    }
}

/// Lets a reader of one generation stop the member when it finds damage.
pub(crate) struct CorruptionReport {
    shared: Weak<Shared>,
    generation: u64,
}

impl CorruptionReport {
    /// Reports `error` if it is damage, and returns it. Errors of a generation that a snapshot has replaced are not
    /// reported: its files are being removed and say nothing about the active database.
    pub fn pass(&self, error: BackendError) -> BackendError {
        let is_in_force =
            |shared: &Arc<Shared>| shared.view.read().generation.number == self.generation;
        if let BackendError::Corrupt { .. } = error
            && let Some(shared) = self.shared.upgrade().filter(is_in_force)
        {
            shared.fail(&error);
        }
        error
    }
}

impl Backend {
    /// Checks that the directory's database file, if any, has a valid header. Changes nothing.
    ///
    /// # Errors
    /// When it cannot be read, or is no database.
    pub fn check(directory: &Path) -> Result<(), BackendError> {
        files::check(directory)
    }

    /// Opens the database in a directory, or makes an empty one.
    ///
    /// # Errors
    /// When the directory cannot be used, or holds a database that is damaged or newer.
    pub fn open(options: BackendOptions) -> Result<Self, BackendError> {
        files::check(&options.path)?;
        let (number, path) = files::open_directory(&options.path)?;
        files::reread_wal(&path)?;
        let connection = schema::open_writer(&path)?;
        let at = |error| BackendError::sqlite_read("reading", &path, &error);
        // Verify `meta` before trusting the position and the membership in it.
        Digests::stored(&connection).map_err(at)?;
        let membership: Option<Vec<u8>> =
            schema::meta(&connection, schema::META_MEMBERSHIP).map_err(at)?;
        let generation = Arc::new(Generation::open(number, &path)?);
        let shared = Arc::new(Shared {
            view: RwLock::new(View {
                overlay: Overlay::default(),
                revisions: Revisions::default(),
                generation,
                awaits_load: false,
            }),
            queue: Queue::new(options.batching),
            holds: Mutex::default(),
            removal_pace: Mutex::default(),
            state: Mutex::new(WriterStatus {
                durable: None,
                membership: membership.map(Bytes::from),
                health: Health::Good,
            }),
            progress: ProgressCounters::default(),
            directory: options.path,
            on_fatal: options.on_fatal,
            commit_observer: options.commit_observer,
            on_short: options.on_short,
            allocated_bytes: AtomicU64::new(0),
            free_page_bytes: AtomicU64::new(0),
            free_space_bytes: AtomicU64::new(u64::MAX),
            skips_values: AtomicBool::new(false),
            incoming: AtomicU64::new(1),
            #[cfg(test)]
            pages_max: AtomicU64::new(u64::from(u32::MAX - 1)),
            #[cfg(test)]
            free_bytes: AtomicU64::new(u64::MAX),
        });
        let writer = Writer::new(shared.clone(), connection, &path)?;
        let thread = thread::spawn("db-writer", move || writer.run())
            .map_err(|error| BackendError::io("starting the writer of", &path, error))?;
        Ok(Self(Arc::new(Inner {
            shared,
            thread: Mutex::new(Some(thread)),
            verification: Mutex::default(),
        })))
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

    /// Returns all free pages to the file system and truncates the write-ahead file, in steps between commits.
    /// Everything enqueued earlier is then committed and synced. Partly used pages are not repacked. An open
    /// snapshot reader prevents the truncation.
    ///
    /// # Errors
    /// `done` gets one if there is no disk space for moving pages, or the writer has stopped.
    pub fn shrink(&self, done: FlushDone) {
        self.0.shared.queue.order(WriterRequest::Shrink(done));
    }

    /// Freezes the state as of the last commit, for reading. Writes and further snapshots go on
    /// meanwhile, but the write-ahead file grows until the reader is dropped. Blocks for moments.
    ///
    /// # Errors
    /// If another connection to the database cannot be opened.
    pub fn snapshot(&self) -> Result<SnapshotReader, BackendError> {
        self.snapshot_holding(None)
    }

    /// As [`Self::snapshot`]. With `hold`, the write-ahead file does not grow while the versions are read.
    ///
    /// # Errors
    /// As [`Self::snapshot`].
    pub fn snapshot_holding(&self, hold: Option<RowHold>) -> Result<SnapshotReader, BackendError> {
        let generation = self.generation();
        let reader = SnapshotReader::open(&generation, hold, self.corruption_report(&generation));
        if self.generation().number == generation.number {
            return reader;
        }
        // A snapshot installation has removed the files, possibly while they were being opened.
        drop(reader);
        let generation = self.generation();
        SnapshotReader::open(&generation, None, self.corruption_report(&generation))
    }

    /// Starts receiving a snapshot into a new database next to the active one, and into a new store with `options`.
    ///
    /// # Errors
    /// When the file cannot be made.
    pub fn receive(&self, options: store::Options) -> Result<SnapshotWriter, BackendError> {
        let number = self.next_number();
        SnapshotWriter::create(files::incoming_path(self.directory(), number), options)
    }

    /// Makes a finished snapshot the active database and returns its store. All later reads see its content, and
    /// batches enqueued earlier are discarded. A crash leaves either the old database or the new one. Blocks.
    ///
    /// # Errors
    /// When the snapshot was not finished; any other error is fatal.
    pub fn install(&self, snapshot: SnapshotWriter) -> Result<store::Store, BackendError> {
        let (received, versions) = snapshot.into_received()?;
        let (sender, receiver) = thread::oneshot();
        let done = Box::new(move |outcome| sender.send(outcome));
        self.0.shared.queue.order(WriterRequest::Install(Box::new(received), done));
        receiver.wait().unwrap_or(Err(BackendError::Closed))?;
        self.load_around(versions)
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

    /// How far the writer has come, for detecting a stalled disk.
    pub fn writer_progress(&self) -> WriterProgress {
        self.0.shared.progress.read()
    }

    /// The number of rows that are enqueued and not committed.
    pub fn pending_rows(&self) -> usize {
        self.0.shared.queue.waiting().rows
    }

    /// How many deletions may be enqueued now. While that is 0, wait for a commit or for new rows.
    pub fn removals_max(&self) -> usize {
        let paced = self.0.shared.removal_pace.lock().limit(host::Instant::now());
        self.0.shared.queue.removals_max(paced)
    }

    /// The size of the database's pages as of the last commit, including free pages. The write-ahead file is not
    /// added: its length reflects recent activity, not the amount of data.
    pub fn size_bytes(&self) -> u64 {
        self.0.shared.allocated_bytes.load(Ordering::Relaxed)
    }

    /// The part of [`Self::size_bytes`] that [`Self::shrink`] would release, as of the last commit.
    pub fn free_page_bytes(&self) -> u64 {
        self.0.shared.free_page_bytes.load(Ordering::Relaxed)
    }

    /// Bytes of pages that hold data. Blocks on a read.
    ///
    /// # Errors
    /// When the database cannot be read.
    pub fn in_use_bytes(&self) -> Result<u64, BackendError> {
        self.generation().read(|connection| {
            let pragma =
                |name| connection.pragma_query_value(None, name, |row| row.get::<_, i64>(0));
            let pages = pragma("page_count")? - pragma("freelist_count")?;
            Ok((pages * pragma("page_size")?).unsigned_abs())
        })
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

impl Inner {
    fn close(&self) {
        self.shared.queue.close();
        let verification = self.verification.lock().take();
        verification.into_iter().for_each(Verification::stop);
        let Some(thread) = self.thread.lock().take() else { return };
        thread.join();
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}
