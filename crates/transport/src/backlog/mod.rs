//! Limits the memory of unsent responses across all connections, to [`Buffer::Responses`].
//!
//! A client that sends requests without reading holds the memory of its responses. As the backlog grows:
//!
//! 1. Long responses, which are produced in pieces as they are read, get smaller pieces.
//! 2. At the limit, large responses and pieces wait for a [`MemoryPermit`], in order of arrival.
//! 3. If clients that have stopped reading hold over half of the limit then, [`readers`] disconnects some of them.
//!
//! Short responses may overdraw the limit by half. One response may take up to [`Buffer::SingleResponse`].

pub(crate) mod readers;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use host::memory::Buffer;
use tokio::sync::{Notify, Semaphore};
use tokio::time::timeout;

use self::readers::Reader;
pub use self::readers::{HeldMemory, disconnect_stalled};

/// Smaller responses are not counted: the overhead would outweigh the gain in accuracy.
const COUNTED_BYTES_MIN: usize = 4 << 10;

/// All clients get small pieces from this backlog, or from half of the limit.
const HIGH_BYTES_MAX: usize = 64 << 20;

/// Normal piece size of a long response, in bytes. Large enough to outweigh the handoff to the thread that encodes it.
const PIECE_BYTES: usize = 256 << 10;

/// Piece size while the backlog is high, in bytes: about what the client's socket buffers anyway.
const SMALL_PIECE_BYTES: usize = 16 << 10;

/// A response of up to this length does not wait behind longer ones.
const SHORT_BYTES_MAX: usize = 64 << 10;

/// How long a response that is built whole waits for its permit. Longer than it takes to find a stalled reader.
const PERMIT_WAIT_MAX: Duration = Duration::from_secs(30);

/// A response is huge if it needs more than the limit divided by this number.
const HUGE_DIVISOR: usize = 8;

/// Pieces, and responses that are not huge.
static ORDINARY: Pool = Pool::new();

/// Huge responses have a limit and a queue of their own, because a slow reader keeps one for minutes.
static HUGE: Pool = Pool::new();

/// A part of the process's backlog.
struct Pool {
    /// Bytes of unsent responses and of permits.
    bytes: AtomicUsize,
    /// The queue for permits. Its head holds the semaphore's only permit, and waits for `released`.
    queue: Semaphore,
    released: Notify,
}

impl Pool {
    const fn new() -> Self {
        let (queue, released) = (Semaphore::const_new(1), Notify::const_new());
        Self { bytes: AtomicUsize::new(0), queue, released }
    }

    fn of(bytes: usize) -> &'static Self {
        if bytes > Buffer::Responses.bytes() / HUGE_DIVISOR { &HUGE } else { &ORDINARY }
    }

    fn has_waiters(&self) -> bool {
        self.queue.available_permits() == 0
    }
}

/// Unsent response bytes, counted in the backlog until this guard is dropped.
#[derive(Debug)]
pub(crate) struct UnsentBytes {
    bytes: usize,
    /// The connection that has to read the bytes, if known.
    reader: Option<Arc<Reader>>,
}

impl UnsentBytes {
    const NONE: Self = Self { bytes: 0, reader: None };

    /// Adds `bytes` to the backlog, unless the amount is too small to be counted.
    pub(crate) fn count(bytes: usize) -> Self {
        if bytes < COUNTED_BYTES_MIN {
            return Self::NONE;
        }
        let limit = Buffer::Responses.bytes();
        // Watch events and the shortest responses take no permit, so nobody may be waiting for one.
        if Pool::of(bytes).bytes.fetch_add(bytes, SeqCst) > overdrawn(limit) {
            disconnect_stalled(limit / 2);
        }
        Self { bytes, reader: None }
    }

    /// Charges the bytes to the connection that has to read them.
    pub(crate) fn held_by(mut self, reader: &Arc<Reader>) -> Self {
        if self.bytes > 0 && self.reader.is_none() {
            reader.hold(self.bytes);
            self.reader = Some(reader.clone());
        }
        self
    }

    /// Records that a part of the bytes was written to the socket.
    pub(crate) fn record_progress(&self) {
        if let Some(reader) = &self.reader {
            reader.record_progress();
        }
    }

    /// Adds `bytes` to the backlog if they fit.
    fn reserve(bytes: usize) -> Option<Self> {
        let limit = Buffer::Responses.bytes();
        let backlog_max =
            if bytes <= SHORT_BYTES_MAX { overdrawn(limit) } else { limit - bytes.min(limit / 2) };
        let add = |backlog: usize| (backlog <= backlog_max).then(|| backlog + bytes);
        Pool::of(bytes).bytes.try_update(SeqCst, SeqCst, add).ok()?;
        Some(Self { bytes, reader: None })
    }
}

impl Drop for UnsentBytes {
    fn drop(&mut self) {
        if self.bytes == 0 {
            return;
        }
        let pool = Pool::of(self.bytes);
        pool.bytes.fetch_sub(self.bytes, SeqCst);
        if let Some(reader) = &self.reader {
            reader.release(self.bytes);
        }
        if pool.has_waiters() {
            pool.released.notify_one();
        }
    }
}

/// Memory for a response, or a piece of one, that is about to be built. Slow clients make other large responses wait
/// instead of making memory grow.
#[derive(Debug)]
pub struct MemoryPermit(UnsentBytes);

impl MemoryPermit {
    /// Reserves `bytes` for a response that is built whole, if they are available now.
    pub fn try_take(bytes: usize) -> Option<Self> {
        if bytes > Buffer::SingleResponse.bytes() {
            return None;
        }
        Self::without_waiting(bytes)
    }

    /// Reserves `bytes` for a response that is built whole, waiting up to 30 s for other responses to be sent.
    ///
    /// # Errors
    /// `ResourceExhausted` when the response alone exceeds the limit; `TooManyRequests` after the wait.
    pub async fn take(bytes: usize) -> Result<Self, Error> {
        if bytes > Buffer::SingleResponse.bytes() {
            return Err(Error::ResourceExhausted(format!(
                "etcdserver: a response of {} MiB exceeds the limit of {} MiB for JSON and v2 \
                 responses; request fewer keys at a time",
                bytes.div_ceil(1 << 20),
                Buffer::SingleResponse.bytes() >> 20
            )));
        }
        timeout(PERMIT_WAIT_MAX, Self::wait(bytes)).await.map_err(|_| Error::TooManyRequests)
    }

    /// Reserves `bytes` for the next piece of a response. The wait ends with the client's deadline or connection.
    pub async fn wait(bytes: usize) -> Self {
        match Self::without_waiting(bytes) {
            Some(permit) => permit,
            None => Box::pin(Self::queue(bytes)).await,
        }
    }

    /// Ties the permit to `bytes`, so that it is released when they are dropped. Within a request's handler, the permit
    /// is charged to the request's connection.
    pub fn hold(self, bytes: Bytes) -> Bytes {
        if self.0.bytes == 0 {
            return bytes;
        }
        let unsent = match readers::current() {
            Some(reader) => self.0.held_by(&reader),
            None => self.0,
        };
        Bytes::from_owner(HeldBytes { bytes, _unsent: unsent })
    }

    fn without_waiting(bytes: usize) -> Option<Self> {
        if bytes < SMALL_PIECE_BYTES {
            return Some(Self(UnsentBytes::NONE));
        }
        if bytes > SHORT_BYTES_MAX && Pool::of(bytes).has_waiters() {
            return None;
        }
        UnsentBytes::reserve(bytes).map(Self)
    }

    async fn queue(bytes: usize) -> Self {
        let pool = Pool::of(bytes);
        let _head = pool.queue.acquire().await;
        loop {
            if let Some(unsent) = UnsentBytes::reserve(bytes) {
                return Self(unsent);
            }
            disconnect_stalled(Buffer::Responses.bytes() / 2);
            // Readers may stall meanwhile, which releases nothing.
            let _ = timeout(readers::CHECK_PAUSE, pool.released.notified()).await;
        }
    }
}

struct HeldBytes {
    bytes: Bytes,
    _unsent: UnsentBytes,
}

impl AsRef<[u8]> for HeldBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The current backlog of unsent responses, without the huge ones, in bytes.
pub fn waiting_bytes() -> usize {
    ORDINARY.bytes.load(SeqCst)
}

/// The current size limit for a piece of a response, in bytes.
pub fn piece_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { PIECE_BYTES }
}

/// The current size limit, in bytes, for building a response whole without a permit.
pub fn whole_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { 2 * PIECE_BYTES }
}

/// Whether the backlog is so high that only small pieces are produced.
fn is_high() -> bool {
    waiting_bytes() >= HIGH_BYTES_MAX.min(Buffer::Responses.bytes() / 2)
}

fn overdrawn(limit: usize) -> usize {
    limit + limit / 2
}
