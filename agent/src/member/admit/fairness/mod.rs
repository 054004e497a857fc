//! Shares a busy member between its callers (docs/design/decisions/0029).
//!
//! Large requests, writes, reads on blocking threads, usage scans and long responses each wait in a `FairQueue`. Short
//! reads from memory, lease renewals, health checks and administration pass through none.

mod list_pace;
mod queue;
mod request_memory;
mod write_turn;
mod write_window;

use std::sync::atomic::{AtomicU64, Ordering};

use host::memory::Buffer;
use parking_lot::Mutex;
use tokio::time::Instant;

use self::list_pace::ListPace;
use self::queue::FairQueue;
pub use self::queue::Turn;
pub(crate) use self::write_turn::WriteTurn;
use self::write_window::WriteWindow;
use crate::member::model::caller::{CallerId, Size};
use crate::metrics::request_stages::{self, Stage};

/// Reads that one caller can have on blocking threads at the same time.
const READS_MAX: usize = 4;

/// Scans for `quoratectl usage` that run at the same time.
const USAGE_SCANS_MAX: usize = 1;

/// Bytes of long responses that a thread sends before it polls its sockets and runs its other tasks.
const SEND_BYTES_PER_THREAD: usize = 256 << 10;

/// A shorter response needs no turn.
const LONG_RESPONSE_BYTES: usize = 32 << 10;

/// The queues of one member.
pub struct Fairness {
    requests: FairQueue,
    writes: FairQueue,
    /// Locked before `writes`.
    write_window: Mutex<WriteWindow>,
    reads: FairQueue,
    usage_scans: FairQueue,
    sends: FairQueue,
    list_pace: ListPace,
    delayed: AtomicU64,
}

impl Default for Fairness {
    fn default() -> Self {
        let window = WriteWindow::new(Instant::now());
        Self {
            requests: FairQueue::new(Buffer::Requests.bytes()),
            writes: FairQueue::new(window.bytes()),
            write_window: Mutex::new(window),
            reads: FairQueue::new(READS_MAX),
            usage_scans: FairQueue::new(USAGE_SCANS_MAX),
            sends: FairQueue::new(SEND_BYTES_PER_THREAD * host::processors()),
            list_pace: ListPace::default(),
            delayed: AtomicU64::new(0),
        }
    }
}

impl Fairness {
    /// Waits for the right to read on a blocking thread.
    pub async fn read_turn(&self, caller: CallerId, size: Size) -> Turn {
        let mut turn = self.reads.join(caller, size, 1);
        self.wait(&mut turn).await;
        turn
    }

    /// Waits for the right to scan keys for `quoratectl usage`. Any user may ask for a scan, so callers take turns.
    pub async fn usage_scan_turn(&self, caller: CallerId) -> Turn {
        let mut turn = self.usage_scans.join(caller, Size::Large, 1);
        self.wait(&mut turn).await;
        turn
    }

    /// Whether a response, or a part of one, is so long that it must call [`Self::wait_to_send`].
    pub fn is_long(bytes: usize) -> bool {
        bytes >= Self::long_bytes()
    }

    /// The length from which a response [is long](Self::is_long).
    pub fn long_bytes() -> usize {
        host::limit("long response bytes", LONG_RESPONSE_BYTES, 256..=8_192)
    }

    /// Waits until `bytes` may be encoded and sent. Nothing is held afterwards, so a slow client delays no other.
    pub async fn wait_to_send(&self, caller: CallerId, size: Size, bytes: usize) {
        let mut turn = self.sends.join(caller, size, bytes);
        self.wait(&mut turn).await;
        // The turn lasts until the thread's other tasks have run, which bounds the bytes sent between two such runs.
        tokio::task::yield_now().await;
    }

    /// As [`Self::wait_to_send`], for a part of a list while writes are pending.
    pub async fn wait_to_send_beside_writes(&self, caller: CallerId, bytes: usize) {
        let mut turn = self.sends.join(caller, Size::Large, bytes);
        self.wait(&mut turn).await;
        self.list_pace.wait(bytes).await;
        tokio::task::yield_now().await;
    }

    /// The number of reads on blocking threads.
    pub fn reads_under_way(&self) -> usize {
        self.reads.held()
    }

    /// The number of requests that are waiting for a turn.
    pub fn waiting(&self) -> usize {
        let queues = [&self.requests, &self.writes, &self.reads, &self.usage_scans, &self.sends];
        queues.into_iter().map(FairQueue::waiting).sum()
    }

    /// How often a request, or a part of a response, has had to wait.
    pub fn delayed_total(&self) -> u64 {
        self.delayed.load(Ordering::Relaxed)
    }

    async fn wait(&self, turn: &mut Turn) {
        if !turn.must_wait() {
            return;
        }
        self.delayed.fetch_add(1, Ordering::Relaxed);
        request_stages::passed(Stage::Checks);
        turn.begin().await;
        request_stages::queued();
    }
}
