//! How much memory answers take that wait for their readers, over all connections.
//!
//! A client that asks and does not read costs what was made for it. Long answers are made as they are
//! read, in pieces; how long a piece may be depends on how much waits already.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

/// Waiting now, bytes. One for the process, as memory is. Each change counts on its own, so the
/// order in which others see them does not matter.
static WAITING_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Less is not counted: it would cost small answers more than it tells.
const COUNTED_BYTES_MIN: usize = 4 << 10;

/// From here on everybody gets small pieces.
const WAITING_BYTES_MAX: usize = 64 << 20;

/// From here on large values are refused: a piece is never smaller than one key-value pair.
const REFUSING_BYTES: usize = 512 << 20;

/// A piece of a long answer, bytes. Long enough that making it costs more than the way to the thread
/// that makes it.
const PIECE_BYTES: usize = 256 << 10;

/// A piece while too much waits, bytes: as much as a reader's socket takes anyway.
const SMALL_PIECE_BYTES: usize = 16 << 10;

/// Room for long answers that have to be made whole, until they are sent.
static PERMITS: Semaphore = Semaphore::const_new(PERMITS_KILOBYTES);

/// An answer from this length on needs a permit.
const LONG_ANSWER_BYTES: usize = 2 * PIECE_BYTES;

/// All there is for them.
const PERMITS_KILOBYTES: usize = 256 << 10;

/// How long such an answer waits for its permit.
const PERMIT_WAIT_MAX: Duration = Duration::from_secs(5);

/// Bytes of an answer that are not sent yet, counted until this is dropped.
#[derive(Debug)]
pub struct UnsentBytes(usize);

impl UnsentBytes {
    /// Counts them.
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

/// What waits now, bytes.
pub fn waiting_bytes() -> usize {
    WAITING_BYTES.load(Relaxed)
}

/// Memory for an answer that has to be made whole, whoever reads it and when. Readers that read give
/// theirs back soon; the others keep the rest waiting, not the memory growing.
#[derive(Debug)]
pub struct MemoryPermit(Option<SemaphorePermit<'static>>);

impl MemoryPermit {
    /// Takes one for so many bytes, if there is one now. Short answers need none.
    pub fn try_take(bytes: usize) -> Option<Self> {
        match kilobytes(bytes) {
            0 => Some(Self(None)),
            kilobytes => PERMITS.try_acquire_many(kilobytes).ok().map(|permit| Self(Some(permit))),
        }
    }

    /// Takes one for so many bytes, waiting up to five seconds for other responses to be sent.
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

    /// Has it for as long as these bytes live.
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

/// Whether so much waits that nobody gets long pieces.
fn is_high() -> bool {
    waiting_bytes() >= WAITING_BYTES_MAX
}

/// How long a piece of an answer may be now, bytes.
pub fn piece_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { PIECE_BYTES }
}

/// How long an answer may be that is made whole, bytes.
pub fn whole_bytes() -> usize {
    if is_high() { SMALL_PIECE_BYTES } else { LONG_ANSWER_BYTES }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_small_while_too_much_waits() {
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
    async fn long_whole_answers_wait_for_each_other_and_not_for_ever() {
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
