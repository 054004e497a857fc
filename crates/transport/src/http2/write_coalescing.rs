//! Combines everything a connection writes during one poll into a single write.
//!
//! The HTTP/2 library writes and flushes before it handles the next request, and can put only one piece of 256 bytes or
//! more into a write. Twenty reads that arrive together and are served inline would thus take twenty system calls,
//! which is half the cost of such a read.
//!
//! Output is buffered until the poll of the connection returns, up to [`BUFFERED_BYTES_MAX`]. Nothing waits for a timer
//! or for a later poll.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Maximum bytes buffered: four DATA frames of the default maximum size. A longer write bypasses the buffer after the
/// buffered bytes are written.
const BUFFERED_BYTES_MAX: usize = 66 << 10;

/// Buffer capacity kept between polls, in bytes: enough for a lone client's responses.
const MEMORY_BYTES_KEPT: usize = 1 << 10;

/// Unused bytes at the start of a full-size buffer. Without them, both the copy into the buffer and the copy into a TLS
/// record would land a few bytes after their source's offset in a page. glibc's `rep movsb` is twenty times slower on AMD
/// Zen then, which doubles the cost of a long response.
const LEAD_BYTES: usize = 128;

/// A buffered stream, shared between the HTTP/2 library and the code that drives the connection. Only the connection's
/// task takes the lock.
#[derive(Debug)]
pub struct WriteCoalescer<S>(Arc<Mutex<Buffered<S>>>);

#[derive(Debug)]
struct Buffered<S> {
    stream: S,
    bytes: Vec<u8>,
    /// How many of `bytes` have been written, or are [`LEAD_BYTES`].
    written: usize,
    /// The inner stream has been written to since its last flush.
    is_unflushed: bool,
}

impl<S> Clone for WriteCoalescer<S> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<S: AsyncWrite + Unpin> WriteCoalescer<S> {
    /// Creates a coalescer for the connection over `stream`.
    pub fn new(stream: S) -> Self {
        let buffered = Buffered { stream, bytes: Vec::new(), written: 0, is_unflushed: false };
        Self(Arc::new(Mutex::new(buffered)))
    }

    /// Drives the connection that writes to this until it ends, or cannot be written to any more.
    pub async fn drive<C: Future>(&self, mut connection: Pin<&mut C>) {
        poll_fn(|context| {
            let has_ended = connection.as_mut().poll(context).is_ready();
            match self.0.lock().poll_flush_all(context) {
                Poll::Ready(Err(_)) => Poll::Ready(()),
                _ if has_ended => Poll::Ready(()),
                _ => Poll::Pending,
            }
        })
        .await;
    }
}

impl<S: AsyncWrite + Unpin> Buffered<S> {
    /// Makes space for `count` more bytes, draining the buffer first if needed. Returns false if `count` is too large
    /// to buffer.
    fn poll_capacity(&mut self, context: &mut Context<'_>, count: usize) -> Poll<io::Result<bool>> {
        let is_full_size = self.bytes.capacity() > MEMORY_BYTES_KEPT;
        let lead_bytes = if is_full_size { LEAD_BYTES } else { 0 };
        if self.bytes.len() - lead_bytes + count > BUFFERED_BYTES_MAX {
            ready!(self.poll_drain(context))?;
        }
        if self.bytes.capacity() < self.bytes.len() + count && count <= BUFFERED_BYTES_MAX {
            if count <= MEMORY_BYTES_KEPT && self.bytes.is_empty() {
                self.bytes.reserve_exact(MEMORY_BYTES_KEPT);
            } else {
                self.grow_to_full_size();
            }
        }
        Poll::Ready(Ok(count <= BUFFERED_BYTES_MAX))
    }

    fn grow_to_full_size(&mut self) {
        let mut bytes = Vec::with_capacity(LEAD_BYTES + BUFFERED_BYTES_MAX);
        bytes.resize(LEAD_BYTES, 0);
        bytes.extend_from_slice(&self.bytes);
        self.bytes = bytes;
        self.written += LEAD_BYTES;
    }

    /// Writes what is held.
    fn poll_drain(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while let rest @ [_, ..] = &self.bytes[self.written..] {
            let count = ready!(Pin::new(&mut self.stream).poll_write(context, rest))?;
            if count == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.written += count;
            self.is_unflushed = true;
        }
        self.written = 0;
        self.bytes.clear();
        if self.bytes.capacity() > MEMORY_BYTES_KEPT {
            self.bytes = Vec::new();
        }
        Poll::Ready(Ok(()))
    }

    /// Drains the buffer and flushes the inner stream.
    fn poll_flush_all(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_drain(context))?;
        if self.is_unflushed {
            ready!(Pin::new(&mut self.stream).poll_flush(context))?;
            self.is_unflushed = false;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WriteCoalescer<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WriteCoalescer<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut buffered = self.0.lock();
        let count = slices.iter().map(|slice| slice.len()).sum();
        if ready!(buffered.poll_capacity(context, count))? {
            slices.iter().for_each(|slice| buffered.bytes.extend_from_slice(slice));
            return Poll::Ready(Ok(count));
        }
        buffered.is_unflushed = true;
        Pin::new(&mut buffered.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    /// Reports success at once. `drive` does the real flush after the current poll.
    fn poll_flush(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut buffered = self.0.lock();
        ready!(buffered.poll_flush_all(context))?;
        Pin::new(&mut buffered.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Waker;

    use proptest::prelude::*;
    use tokio::io::AsyncWriteExt;

    use super::*;

    /// A stream that records every write, and accepts at most `room` bytes.
    #[derive(Debug)]
    struct Recorder {
        writes: Vec<Vec<u8>>,
        room: usize,
        flushes: usize,
        is_shut: bool,
        is_broken: bool,
    }

    impl AsyncWrite for Recorder {
        fn poll_write(
            mut self: Pin<&mut Self>,
            _context: &mut Context<'_>,
            bytes: &[u8],
        ) -> Poll<io::Result<usize>> {
            if self.is_broken {
                return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
            }
            let count = bytes.len().min(self.room);
            if count == 0 {
                return Poll::Pending;
            }
            self.room -= count;
            self.writes.push(bytes[..count].to_vec());
            Poll::Ready(Ok(count))
        }

        fn poll_flush(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            self.flushes += 1;
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            self.is_shut = true;
            Poll::Ready(Ok(()))
        }
    }

    fn coalescer(room: usize) -> WriteCoalescer<Recorder> {
        let (is_shut, is_broken) = (false, false);
        WriteCoalescer::new(Recorder { writes: Vec::new(), room, flushes: 0, is_shut, is_broken })
    }

    fn lengths(coalescer: &WriteCoalescer<Recorder>) -> Vec<usize> {
        coalescer.0.lock().stream.writes.iter().map(Vec::len).collect()
    }

    /// One turn, in which a connection writes these and flushes each.
    async fn writes(mut stream: WriteCoalescer<Recorder>, lengths: &[usize]) -> io::Result<()> {
        for (number, length) in lengths.iter().enumerate() {
            stream.write_all(&vec![number as u8; *length]).await?;
            stream.flush().await?;
        }
        std::future::pending().await
    }

    fn poll_once<F: Future>(future: Pin<&mut F>) -> Poll<F::Output> {
        future.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn writes_in_one_poll_are_sent_as_one_write() {
        let coalescer = coalescer(usize::MAX);
        let connection = pin!(writes(coalescer.clone(), &[64; 20]));
        let turn = pin!(coalescer.drive(connection));
        assert!(poll_once(turn).is_pending());
        assert_eq!(lengths(&coalescer), [20 * 64]);
        let buffered = coalescer.0.lock();
        assert_eq!(buffered.stream.flushes, 1);
        let in_order: Vec<u8> = (0..20).flat_map(|number| [number; 64]).collect();
        assert_eq!(buffered.stream.writes.concat(), in_order);
        assert!(buffered.bytes.capacity() <= MEMORY_BYTES_KEPT, "an idle connection keeps it");
    }

    #[test]
    fn buffer_is_bounded_and_long_writes_pass_through_in_order() {
        let coalescer = coalescer(usize::MAX);
        let (half, long) = (BUFFERED_BYTES_MAX / 2, BUFFERED_BYTES_MAX + 1);
        let turn = [half, 100, half, long, 7];
        let connection = pin!(writes(coalescer.clone(), &turn));
        assert!(poll_once(pin!(coalescer.drive(connection))).is_pending());
        assert_eq!(lengths(&coalescer), [half + 100, half, long, 7]);
        let written = coalescer.0.lock().stream.writes.concat();
        assert!(written.is_sorted(), "each write has a greater byte");
    }

    #[test]
    fn client_that_does_not_read_blocks_writes_at_the_limit() {
        let coalescer = coalescer(100);
        let most = [BUFFERED_BYTES_MAX - 100; 4];
        let connection = pin!(writes(coalescer.clone(), &most));
        let mut turn = pin!(coalescer.drive(connection));
        assert!(poll_once(turn.as_mut()).is_pending());
        assert_eq!(lengths(&coalescer), [100]);
        assert_eq!(coalescer.0.lock().bytes.len(), LEAD_BYTES + most[0], "the second write waits");
        coalescer.0.lock().stream.room = usize::MAX;
        assert!(poll_once(turn).is_pending());
        assert_eq!(coalescer.0.lock().stream.writes.concat().len(), 4 * most[0]);
    }

    proptest! {
        /// However long the writes are and however little the client takes at a time, it gets every
        /// byte once and in order.
        #[test]
        fn nothing_is_lost_repeated_or_reordered(
            lengths in proptest::collection::vec(1..2 * BUFFERED_BYTES_MAX, 1..12),
            taken in proptest::collection::vec(1..BUFFERED_BYTES_MAX, 1..12),
        ) {
            let coalescer = coalescer(0);
            let connection = pin!(writes(coalescer.clone(), &lengths));
            let mut turn = pin!(coalescer.drive(connection));
            let sent: Vec<u8> = lengths
                .iter()
                .enumerate()
                .flat_map(|(number, length)| std::iter::repeat_n(number as u8, *length))
                .collect();
            for room in taken.iter().chain(&[sent.len()]) {
                coalescer.0.lock().stream.room = *room;
                prop_assert!(poll_once(turn.as_mut()).is_pending());
                let arrived = coalescer.0.lock().stream.writes.concat();
                prop_assert!(sent.starts_with(&arrived));
                prop_assert!(coalescer.0.lock().bytes.len() <= LEAD_BYTES + BUFFERED_BYTES_MAX);
            }
            prop_assert_eq!(coalescer.0.lock().stream.writes.concat(), sent);
        }
    }

    #[test]
    fn buffered_bytes_are_written_before_close() {
        let coalescer = coalescer(usize::MAX);
        let mut stream = coalescer.clone();
        let connection = pin!(async move {
            stream.write_all(b"goaway").await?;
            stream.shutdown().await
        });
        assert!(poll_once(pin!(coalescer.drive(connection))).is_ready());
        assert_eq!(lengths(&coalescer), [6]);
        assert!(coalescer.0.lock().stream.is_shut);
    }

    #[test]
    fn write_error_closes_the_connection() {
        let coalescer = coalescer(usize::MAX);
        coalescer.0.lock().stream.is_broken = true;
        let connection = pin!(writes(coalescer.clone(), &[1]));
        assert!(poll_once(pin!(coalescer.drive(connection))).is_ready());
    }
}
