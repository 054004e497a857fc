//! Limits the memory of unsent responses across all connections.
//!
//! A client that sends requests without reading holds the memory of its responses. Long responses are therefore
//! produced in pieces as they are read, and the piece size depends on the current backlog.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

/// Bytes of unsent responses in the whole process. Updates are independent, so relaxed ordering is enough.
static WAITING_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Smaller responses are not counted: the overhead would outweigh the gain in accuracy.
const COUNTED_BYTES_MIN: usize = 4 << 10;

/// Backlog from which all clients get small pieces.
const WAITING_BYTES_MAX: usize = 64 << 20;

/// Backlog from which large values are rejected, because a piece is never smaller than one key-value pair.
const REFUSING_BYTES: usize = 512 << 20;

/// Normal piece size of a long response, in bytes. Large enough to outweigh the handoff to the thread that encodes it.
const PIECE_BYTES: usize = 256 << 10;

/// Piece size while the backlog is high, in bytes: about what the client's socket buffers anyway.
const SMALL_PIECE_BYTES: usize = 16 << 10;

/// Memory budget for long responses that must be built whole. Permits are held until the response is sent.
static PERMITS: Semaphore = Semaphore::const_new(PERMITS_KILOBYTES);

/// A response of at least this length needs a permit.
const LONG_ANSWER_BYTES: usize = 2 * PIECE_BYTES;

/// The total budget of `PERMITS`, in KiB.
const PERMITS_KILOBYTES: usize = 256 << 10;

/// How long a response waits for its permit.
const PERMIT_WAIT_MAX: Duration = Duration::from_secs(5);

/// Unsent response bytes, counted in the backlog until this guard is dropped.
#[derive(Debug)]
pub struct UnsentBytes(usize);

impl UnsentBytes {
    /// Adds `bytes` to the backlog, unless the amount is too small to be counted.
    pub fn count(bytes: usize) -> Self {
        let counted = if bytes < COUNTED_BYTES_MIN { 0 } else { bytes };
        if counted > 0 {
            WAITING_BYTES.fetch_add(counted, Relaxed);
        }
        Self(counted)
    }
}

impl Drop for UnsentBytes {
    fn drop(&mut self) {
        if self.0 > 0 {
            WAITING_BYTES.fetch_sub(self.0, Relaxed);
        }
    }
}

/// The current backlog of unsent responses, in bytes.
pub fn waiting_bytes() -> usize {
    WAITING_BYTES.load(Relaxed)
}

/// Reserves memory for a response that must be built whole, however slowly it is read. Slow clients make other long
/// responses wait instead of making memory grow.
#[derive(Debug)]
pub struct MemoryPermit(Option<SemaphorePermit<'static>>);

impl MemoryPermit {
    /// Reserves `bytes` if they are available now. Short responses always succeed.
    pub fn try_take(bytes: usize) -> Option<Self> {
        match kilobytes(bytes) {
            0 => Some(Self(None)),
            kilobytes => PERMITS.try_acquire_many(kilobytes).ok().map(|permit| Self(Some(permit))),
        }
    }

    /// Reserves `bytes`, waiting up to five seconds for other responses to be sent.
    ///
    /// # Errors
    /// `ResourceExhausted` when the response alone exceeds the limit; `TooManyRequests` when slow
    /// clients hold the memory.
    pub async fn take(bytes: usize) -> Result<Self, Error> {
        if bytes >> 10 > PERMITS_KILOBYTES {
            return Err(Error::ResourceExhausted(format!(
                "etcdserver: a response of {} MiB exceeds the limit of {} MiB for JSON and v2 \
                 responses; request fewer keys at a time",
                bytes.div_ceil(1 << 20),
                PERMITS_KILOBYTES >> 10
            )));
        }
        if let Some(permit) = Self::try_take(bytes) {
            return Ok(permit);
        }
        match timeout(PERMIT_WAIT_MAX, PERMITS.acquire_many(kilobytes(bytes))).await {
            Ok(permit) => Ok(Self(permit.ok())),
            Err(_) => Err(Error::TooManyRequests),
        }
    }

    /// Ties the permit to `bytes`, so that it is released when they are dropped.
    pub fn hold(self, bytes: Bytes) -> Bytes {
        if self.0.is_none() { bytes } else { Bytes::from_owner(HeldBytes { bytes, _permit: self }) }
    }
}

/// What a response takes of [`PERMITS`].
fn kilobytes(bytes: usize) -> u32 {
    if bytes < whole_bytes() { 0 } else { (bytes >> 10).min(PERMITS_KILOBYTES + 1) as u32 }
}

struct HeldBytes {
    bytes: Bytes,
    _permit: MemoryPermit,
}

impl AsRef<[u8]> for HeldBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Checks that a response, or a piece of one, of `bytes` may be queued for its client.
///
/// # Errors
/// `TooManyRequests` for a large one while slow clients have left 512 MiB unread.
pub fn admit(bytes: usize) -> Result<(), Error> {
    let is_refused = bytes > 4 * SMALL_PIECE_BYTES && waiting_bytes() >= REFUSING_BYTES;
    if is_refused { Err(Error::TooManyRequests) } else { Ok(()) }
}

/// Whether the backlog is so high that only small pieces are produced.
fn is_high() -> bool {
    waiting_bytes() >= WAITING_BYTES_MAX
}

/// The current size limit for a piece of a response, in bytes.
pub fn piece_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { PIECE_BYTES }
}

/// The current size limit, in bytes, for building a response whole without a permit.
pub fn whole_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { LONG_ANSWER_BYTES }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_small_while_the_backlog_is_high() {
        assert_eq!(piece_bytes(), PIECE_BYTES);
        let much = UnsentBytes::count(WAITING_BYTES_MAX);
        let little = UnsentBytes::count(COUNTED_BYTES_MIN - 1);
        assert_eq!((piece_bytes(), whole_bytes()), (SMALL_PIECE_BYTES, SMALL_PIECE_BYTES));
        assert_eq!(admit(PIECE_BYTES), Ok(()));
        let more = UnsentBytes::count(REFUSING_BYTES);
        assert_eq!(admit(PIECE_BYTES), Err(Error::TooManyRequests));
        assert_eq!(admit(SMALL_PIECE_BYTES), Ok(()));
        drop((much, more));
        assert_eq!(piece_bytes(), PIECE_BYTES);
        drop(little);
        assert_eq!(piece_bytes(), PIECE_BYTES);
    }

    #[tokio::test(start_paused = true)]
    async fn large_unstreamed_responses_queue_with_a_timeout() {
        const ALL: usize = PERMITS_KILOBYTES << 10;
        let bytes = || Bytes::from_static(b"an answer");
        assert!(matches!(MemoryPermit::take(2 * ALL).await, Err(Error::ResourceExhausted(_))));
        let alone = MemoryPermit::take(ALL).await.expect("nobody else").hold(bytes());
        assert!(MemoryPermit::try_take(LONG_ANSWER_BYTES).is_none());
        assert!(
            MemoryPermit::try_take(SMALL_PIECE_BYTES - 1).is_some(),
            "short ones need no permit"
        );
        assert_eq!(MemoryPermit::take(ALL).await.unwrap_err(), Error::TooManyRequests);
        let (next, ()) = tokio::join!(MemoryPermit::take(ALL / 2), async { drop(alone) });
        let next = next.expect("room").hold(bytes());
        assert!(MemoryPermit::try_take(ALL / 2).is_some() && MemoryPermit::try_take(ALL).is_none());
        drop(next);
        assert!(MemoryPermit::try_take(ALL).is_some());
    }
}
