//! How long a client on an HTTP/1 connection is waited for: long between two requests, little once a
//! request has begun, and without limit while one is being served.
//!
//! hyper's own limit (`header_read_timeout`) does not tell the first two apart: it runs from the end
//! of the request before.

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

/// How long a connection is kept for a client's next request. etcd keeps it for ever; most clients
/// and balancers give up theirs after a minute or two, some after 10 or 20, and who closes first must
/// be the client: a request that meets the end of its connection fails. A client that has vanished
/// takes one of [`CLIENTS_MAX`](super::open_files::CLIENTS_MAX) places as long; over HTTP/2 it
/// does so for `--grpc-keepalive-interval`, two hours.
pub const IDLE_MAX: Duration = Duration::from_secs(30 * 60);

/// What went over a connection since somebody looked: whether something was written, and whether
/// something was read after that. Touched by one task alone; atomic, as that task may move.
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
    /// The rest of a head that has begun.
    Head,
    /// Nothing of the client: it is the one who waits.
    Nothing,
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// By itself.
    Over,
    /// It was idle for too long.
    Idle,
    /// The head of a request took too long.
    Slow,
}

/// Watches one connection.
#[derive(Debug)]
pub struct Timeouts {
    traffic: Arc<Traffic>,
    activity: Arc<Activity>,
    wait: Wait,
    until: Pin<Box<Sleep>>,
}

impl Timeouts {
    /// For a connection on which a request has begun: its first bytes were read to know that it
    /// speaks HTTP/1. `activity` is where its calls are noted.
    pub fn new(activity: Arc<Activity>) -> Self {
        let until = Box::pin(tokio::time::sleep(HEADERS_TIMEOUT));
        Self { traffic: Arc::default(), activity, wait: Wait::Head, until }
    }

    /// The stream of the connection, as it has to be read and written.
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

    /// Looks at what the connection has just done. What a client sends ahead, before it has its
    /// answer, is not known to be a head until more of it comes: up to then the connection is idle.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Ended> {
        if self.activity.has_calls() {
            self.wait = Wait::Nothing;
            return Poll::Pending;
        }
        match self.traffic.take() {
            0 if self.wait != Wait::Nothing => {}
            // The first byte of it counts, not the last one.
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
