//! HTTP/1 timeouts: long between requests, short once a request's headers have begun, and none while a request is being
//! served.
//!
//! hyper's `header_read_timeout` cannot distinguish the first two cases, because it starts when the previous request
//! ends.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep};

use super::activity::Activity;
use super::listener::HEADERS_TIMEOUT;

/// How long an idle connection is kept. etcd keeps it forever. Most clients and load balancers close theirs after a
/// minute or two, some after 10 or 20. The client must close first, because a request that races with the server's
/// close fails. A vanished client occupies one of the [`CLIENTS_MAX`](super::open_files::CLIENTS_MAX) slots for this
/// long; over HTTP/2 it does so for `--grpc-keepalive-interval`, two hours.
pub const IDLE_MAX: Duration = Duration::from_secs(30 * 60);

/// A connection's I/O since the last check: whether anything was written, and whether anything was read after that.
/// Used by a single task, but atomic because the task may move between threads.
#[derive(Debug, Default)]
pub struct Traffic(AtomicU8);

const READ: u8 = 1;
const WRITTEN: u8 = 2;

impl Traffic {
    fn read(&self) {
        self.0.store(self.0.load(Relaxed) | READ, Relaxed);
    }

    fn written(&self) {
        self.0.store(WRITTEN, Relaxed);
    }

    fn take(&self) -> u8 {
        let flags = self.0.load(Relaxed);
        self.0.store(0, Relaxed);
        flags
    }
}

/// What the member waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    /// The next request.
    Request,
    /// The rest of a request's headers.
    Head,
    /// Nothing: a request is being served.
    Nothing,
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// The connection closed without a timeout.
    Over,
    /// The connection was idle for too long.
    Idle,
    /// A request's headers took too long to arrive.
    Slow,
}

/// Enforces the timeouts of one connection.
#[derive(Debug)]
pub struct Timeouts {
    traffic: Arc<Traffic>,
    activity: Arc<Activity>,
    wait: Wait,
    until: Pin<Box<Sleep>>,
}

impl Timeouts {
    /// Starts with the header timeout, because protocol detection has already read the first bytes of a request.
    /// `activity` tracks the connection's open calls.
    pub fn new(activity: Arc<Activity>) -> Self {
        let until = Box::pin(tokio::time::sleep(HEADERS_TIMEOUT));
        Self { traffic: Arc::default(), activity, wait: Wait::Head, until }
    }

    /// Wraps the connection's stream so that its reads and writes are recorded.
    pub fn track<S>(&self, stream: S) -> TrackedStream<S> {
        TrackedStream { stream, traffic: self.traffic.clone() }
    }

    /// Drives the connection until it ends or the client has taken too long.
    pub async fn drive<C: Future>(&mut self, mut connection: Pin<&mut C>) -> Ended {
        std::future::poll_fn(|context| match connection.as_mut().poll(context) {
            Poll::Ready(_) => Poll::Ready(Ended::Over),
            Poll::Pending => self.poll(context),
        })
        .await
    }

    /// Updates the timeout after the connection was polled. Bytes pipelined before the previous response are not
    /// recognized as headers until more arrive; until then the connection counts as idle.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Ended> {
        if self.activity.has_calls() {
            self.wait = Wait::Nothing;
            return Poll::Pending;
        }
        match self.traffic.take() {
            0 if self.wait != Wait::Nothing => {}
            // The header timeout runs from the first byte, so later bytes do not reset it.
            READ if self.wait == Wait::Head => {}
            flags if flags & READ != 0 => self.begin(Wait::Head, HEADERS_TIMEOUT),
            _ => self.begin(Wait::Request, IDLE_MAX),
        }
        let ended = if self.wait == Wait::Head { Ended::Slow } else { Ended::Idle };
        self.until.as_mut().poll(context).map(|()| ended)
    }

    fn begin(&mut self, wait: Wait, limit: Duration) {
        self.wait = wait;
        self.until.as_mut().reset(Instant::now() + limit);
    }
}

/// A stream that notes its traffic.
#[derive(Debug)]
pub struct TrackedStream<S> {
    stream: S,
    traffic: Arc<Traffic>,
}

impl<S> TrackedStream<S> {
    fn note(&self, polled: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        if matches!(polled, Poll::Ready(Ok(1..))) {
            self.traffic.written();
        }
        polled
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TrackedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(context, buffer);
        if buffer.filled().len() > before {
            self.traffic.read();
        }
        polled
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TrackedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.note(polled)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.note(polled)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
