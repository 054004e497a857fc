//! The sockets that a process holds.

use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::{fmt, io};

use bytes::Buf;
use host::net::{SimulatedListener, SimulatedStream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use super::clock::seconds_between;
use super::network::{MachineId, Network, Segment};

/// A writer waits while this many bytes are in flight or unread.
const WINDOW_BYTES: usize = 256 << 10;

/// On an overloaded machine: the share of reads and writes that are late, and by how much at most.
const LATE_PROBABILITY: f64 = 0.2;
const LATE_MAX_S: f64 = 0.04;

pub struct Listener {
    pub network: Network,
    pub machine: MachineId,
    pub address: SocketAddr,
}

impl SimulatedListener for Listener {
    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<Box<dyn SimulatedStream>> {
        let mut state = self.network.lock();
        let backlog = state.listeners.entry((self.machine, self.address.port())).or_default();
        match backlog.connections.pop_front() {
            Some(id) => Poll::Ready(Box::new(Stream::new(self.network.clone(), id, 1))),
            None => {
                backlog.acceptor = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }

    fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        let mut state = self.network.lock();
        let backlog = state.listeners.remove(&(self.machine, self.address.port()));
        backlog.unwrap_or_default().connections.into_iter().for_each(|id| state.close(id, 1));
    }
}

impl fmt::Debug for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "listener on {}", self.address)
    }
}

pub struct Stream {
    network: Network,
    id: u64,
    /// 0 for the end that has connected.
    side: usize,
    reading: Lateness,
    writing: Lateness,
}

/// The wait of a task that is ready and does not get a CPU. Without it, tasks always run in the order of their wakeups.
#[derive(Default)]
struct Lateness(Option<Pin<Box<Sleep>>>);

impl Lateness {
    /// Ready when the next operation may proceed.
    fn poll(&mut self, is_overloaded: bool, context: &mut Context<'_>) -> Poll<()> {
        if self.0.is_none() && is_overloaded && rand::random_bool(LATE_PROBABILITY) {
            self.0 = Some(Box::pin(sleep(seconds_between(0.001, LATE_MAX_S))));
        }
        if let Some(timer) = &mut self.0 {
            ready!(timer.as_mut().poll(context));
            self.0 = None;
        }
        Poll::Ready(())
    }
}

impl Stream {
    pub fn new(network: Network, id: u64, side: usize) -> Self {
        Self { network, id, side, reading: Lateness::default(), writing: Lateness::default() }
    }
}

impl SimulatedStream for Stream {
    fn ends(&self) -> (SocketAddr, SocketAddr) {
        let mut state = self.network.lock();
        let ends = state.ends(self.id);
        (ends[1 - self.side].address, ends[self.side].address)
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { network, id, side, reading, .. } = self.get_mut();
        let mut state = network.lock();
        let is_overloaded = state.is_overloaded;
        let ends = state.ends(*id);
        let own = &mut ends[*side];
        let count = own.received.len().min(buffer.remaining());
        if own.received.is_empty() && !own.has_received_fin {
            if own.is_reset {
                return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
            }
            own.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        ready!(reading.poll(is_overloaded, context));
        buffer.put_slice(&own.received[..count]);
        own.received.advance(count);
        ends[1 - *side].writer.take().into_iter().for_each(Waker::wake);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let is_overloaded = self.network.lock().is_overloaded;
        ready!(self.writing.poll(is_overloaded, context));
        let mut state = self.network.lock();
        let ends = state.ends(self.id);
        let unread = ends[1 - self.side].received.len();
        let own = &mut ends[self.side];
        if own.is_reset || own.has_sent_fin {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let count = WINDOW_BYTES.saturating_sub(own.sent_bytes() + unread).min(bytes.len());
        if count == 0 && !bytes.is_empty() {
            own.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        state.send(self.id, self.side, Segment::Data(bytes[..count].into()));
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut state = self.network.lock();
        let own = &mut state.ends(self.id)[self.side];
        if !std::mem::replace(&mut own.has_sent_fin, true) && !own.is_reset {
            state.send(self.id, self.side, Segment::Fin);
        }
        Poll::Ready(Ok(()))
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.network.lock().close(self.id, self.side);
    }
}

impl fmt::Debug for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "connection {}", self.id)
    }
}
